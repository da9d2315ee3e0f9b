//! Lets the owner of an upload slow it down.

use std::sync::Arc;
use std::time::Duration;

/// Gets the size of each chunk that is written, and returns the pause after it.
pub type Pauses = Arc<dyn Fn(usize) -> Duration + Send + Sync>;

pub(crate) async fn after(pauses: Option<&Pauses>, bytes: usize) {
    let pause = pauses.map_or(Duration::ZERO, |pauses| pauses(bytes));
    if !pause.is_zero() {
        tokio::time::sleep(pause).await;
    }
}
