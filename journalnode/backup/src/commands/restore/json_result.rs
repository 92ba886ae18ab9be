//! The result of `journalnode restore --json`. The actions record their values as they go, so the
//! result also shows how far a failed action has come.

use parking_lot::Mutex;
use serde_json::{Map, Value};

/// `None` without `--json`.
static RESULT: Mutex<Option<Map<String, Value>>> = Mutex::new(None);

fn with_result<T>(action: impl FnOnce(&mut Option<Map<String, Value>>) -> T) -> T {
    action(&mut RESULT.lock())
}

/// Reserves standard output for the result.
pub(super) fn begin() {
    with_result(|result| *result = Some(Map::new()));
}

pub(super) fn is_wanted() -> bool {
    with_result(|result| result.is_some())
}

/// Sets a key of the result.
pub(super) fn record(key: &str, value: impl Into<Value>) {
    with_result(|result| result.as_mut()?.insert(key.to_owned(), value.into()));
}

/// Adds values to the list under a key of the result.
pub(super) fn append(key: &str, values: impl IntoIterator<Item = Value>) {
    with_result(|result| {
        let list = result.as_mut()?.entry(key).or_insert_with(|| Value::Array(Vec::new()));
        list.as_array_mut().map(|list| list.extend(values))
    });
}

/// Returns the result, or `None` without `--json`.
pub(super) fn finish() -> Option<Value> {
    with_result(Option::take).map(Value::Object)
}
