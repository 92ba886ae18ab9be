//! Shows what a tool knows while its poll waits for a timeout.

use std::io::{self, Write};
use std::pin::pin;
use std::time::Duration;

use hadoop_peers::state::{FirstResponses, Sources};
use tokio::time::timeout;

/// Leaves the tool half a second to start, so that the user sees a result within 3 s.
const PROGRESS_DELAY: Duration = Duration::from_millis(2500);

/// Runs a poll. If the poll is slow, the responses so far are written to standard error.
pub async fn with_progress<'a, T>(
    sources: impl IntoIterator<Item = &'a Sources>,
    poll: impl Future<Output = T>,
) -> T {
    let mut poll = pin!(poll);
    if let Ok(result) = timeout(PROGRESS_DELAY, &mut poll).await {
        return result;
    }
    let responses = FirstResponses::describe(sources.into_iter().map(|one| &one.responses));
    // The result does not depend on this message.
    let _ = write!(io::stderr(), "The check is still running. So far:\n{responses}\n");
    poll.await
}
