//! The files and messages that a release has written, and their comparison with the output of this
//! build. `tests/fixtures/README.md` describes them.

use std::fs;
use std::mem::discriminant;
use std::path::{Path, PathBuf};

use serde_json::Value;

/// The commit of the release.
const RELEASE: &str = "4d8c1ee5";

/// Whether the tests store their output as the fixtures. Only the release itself may do that.
pub fn is_recording() -> bool {
    std::env::var_os("RECORD_FIXTURES").is_some_and(|release| release == RELEASE)
}

/// Returns the path of a fixture.
pub fn fixture(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../fixtures").join(RELEASE).join(name)
}

/// Parses a JSON file.
pub fn read_json(path: &Path) -> Value {
    let parsed = fs::read(path).and_then(|content| Ok(serde_json::from_slice(&content)?));
    parsed.unwrap_or_else(|error| panic!("cannot read {}: {error}", path.display()))
}

/// Parses a fixture.
pub fn json_fixture(name: &str) -> Value {
    read_json(&fixture(name))
}

/// Stores a fixture if [`is_recording`], and otherwise does nothing.
pub fn record(name: &str, content: impl AsRef<[u8]>) {
    if is_recording() {
        let path = fixture(name);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, content).unwrap();
    }
}

/// Like [`record`], for a JSON document.
pub fn record_json(name: &str, document: &Value) {
    record(name, format!("{document:#}\n"));
}

/// Asserts that `actual` has every key and value of `released`, at any depth. The values of the keys
/// in `varying` may differ. Additional keys and array elements are allowed.
#[track_caller]
pub fn assert_has_values(released: &Value, actual: &Value, varying: &[&str]) {
    assert_no_differences(released, actual, &|key| !varying.contains(&key));
}

/// Like [`assert_has_values`], but only the values of the keys in `fixed` must be equal.
#[track_caller]
pub fn assert_has_keys(released: &Value, actual: &Value, fixed: &[&str]) {
    assert_no_differences(released, actual, &|key| fixed.contains(&key));
}

/// Decides whether the value of a key must be equal.
type IsFixed<'a> = &'a dyn Fn(&str) -> bool;

#[track_caller]
fn assert_no_differences(released: &Value, actual: &Value, is_fixed: IsFixed<'_>) {
    assert!(!released.is_null(), "the fixture has nothing to compare with {actual:#}");
    let found = differences("", released, actual, is_fixed).join("\n");
    assert!(found.is_empty(), "this build differs from {RELEASE}:\n{found}\nin {actual:#}");
}

fn differences(path: &str, released: &Value, actual: &Value, is_fixed: IsFixed<'_>) -> Vec<String> {
    let compare_field = |(key, field): (&String, &Value)| match actual.get(key) {
        Some(found) => differences(&format!("{path}/{key}"), field, found, is_fixed),
        None => vec![format!("{path}/{key} is missing")],
    };
    let is_compatible = match (released, actual) {
        (Value::Object(fields), Value::Object(_)) => {
            return fields.iter().flat_map(compare_field).collect();
        }
        (Value::Array(elements), Value::Array(candidates)) => {
            let compare_with_closest = |element| {
                let each = candidates.iter().map(|one| differences(path, element, one, is_fixed));
                each.min_by_key(Vec::len).unwrap_or_else(|| vec![format!("{path} is empty")])
            };
            return elements.iter().flat_map(compare_with_closest).collect();
        }
        (Value::Object(_) | Value::Array(_), _) => false,
        _ if is_fixed(path.rsplit('/').next().unwrap_or_default()) => released == actual,
        (Value::Null, _) | (_, Value::Null) => true,
        _ => discriminant(released) == discriminant(actual),
    };
    Vec::from_iter((!is_compatible).then(|| format!("{path} is {actual} instead of {released}")))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn only_additions_and_varying_values_are_tolerated() {
        let released = json!({"state": "ok", "at": 1, "nodes": [{"id": null}]});
        for (actual, expected) in [
            (json!({"state": "ok", "at": 2, "nodes": [{}, {"id": 1}], "new": 1}), ""),
            (json!({"state": "Ok", "at": 1, "nodes": [{"id": 1}]}), "/state is \"Ok\""),
            (json!({"state": "ok", "at": "1", "nodes": [{"id": 1}]}), "/at is \"1\""),
            (json!({"state": "ok", "at": 1, "nodes": [{}]}), "/nodes/id is missing"),
            (json!({"state": "ok", "at": 1, "nodes": []}), "/nodes is empty"),
            (json!({"state": "ok", "at": 1, "nodes": null}), "/nodes is null"),
        ] {
            let found = differences("", &released, &actual, &|key| key == "state").concat();
            assert!(found.starts_with(expected), "{found}");
            assert_eq!(found.is_empty(), expected.is_empty(), "{found}");
        }
    }
}
