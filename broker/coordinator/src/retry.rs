//! The wait for a coordinator that is being elected or loads its state.

use std::time::Duration;

use tokio::time::{Instant, sleep};

const COORDINATOR_TIMEOUT: Duration = Duration::from_secs(10);
const RETRY_INTERVAL: Duration = Duration::from_millis(100);

/// Repeats `attempt` while its error `is_unavailable`, for ten seconds at most. The request must be safe to repeat.
pub async fn retry_while_unavailable<T, E, F: Future<Output = Result<T, E>>>(
    attempt: impl Fn() -> F,
    is_unavailable: impl Fn(&E) -> bool,
) -> Result<T, E> {
    let until = Instant::now() + COORDINATOR_TIMEOUT;
    loop {
        match attempt().await {
            Err(error) if is_unavailable(&error) && Instant::now() < until => {}
            answer => return answer,
        }
        sleep(RETRY_INTERVAL).await;
    }
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;

    use super::*;

    const LOADING: Result<u8, &str> = Err("loading");

    /// The result, and the number of attempts. The last of `answers` is given from then on.
    async fn retried(answers: &[Result<u8, &'static str>]) -> (Result<u8, &'static str>, usize) {
        let attempts = Cell::new(0);
        let attempt = || {
            let made = attempts.replace(attempts.get() + 1);
            std::future::ready(answers[made.min(answers.len() - 1)])
        };
        let result = retry_while_unavailable(attempt, |error| *error == "loading").await;
        (result, attempts.get())
    }

    #[tokio::test(start_paused = true)]
    async fn only_an_unavailable_coordinator_is_asked_again_and_not_for_ever() {
        assert_eq!(retried(&[LOADING, LOADING, Ok(7)]).await, (Ok(7), 3));
        assert_eq!(retried(&[Err("refused"), Ok(7)]).await, (Err("refused"), 1));
        assert_eq!(retried(&[LOADING]).await, (LOADING, 101));
    }
}
