//! Plans that outlive a request. A slow store may need longer than a client waits, so a repeated request joins the same plan.

use std::time::Duration;

use futures::future::BoxFuture;
use machine::metadata::restore::job::{Job, Order};
use parking_lot::Mutex;
use tokio::sync::watch;
use tokio::time::{Instant, timeout};

use super::trouble::Refused;

/// Plans that are being made, or that wait for a repeated request.
const PLANS_MAX: usize = 64;
/// A finished plan waits this long for a repeated request.
const KEEP: Duration = Duration::from_secs(600);

type Planned = Result<Job, Refused>;
type Answer = watch::Receiver<Option<(Instant, Planned)>>;

#[derive(Default)]
pub(super) struct Plans(Mutex<Vec<(Order, Answer)>>);

impl Plans {
    /// `None` if the plan is not finished `within` that time. `make` runs only if the order has no plan yet.
    ///
    /// A dry run leaves the plan of an earlier request in place, because the start that follows would be too slow again.
    pub(super) async fn get(
        &self,
        order: &Order,
        make: BoxFuture<'static, Planned>,
        (within, is_dry_run): (Duration, bool),
    ) -> Option<Planned> {
        let Some((mut answer, is_joined)) = self.join(order, make) else {
            return Some(Err(Refused::Unavailable(format!(
                "{PLANS_MAX} restores are being planned, which is the limit; try again later"
            ))));
        };
        if timeout(within, answer.wait_for(Option::is_some))
            .await
            .is_err()
        {
            return None;
        }
        let planned = answer.borrow().clone().map(|(_, planned)| planned);
        if !(is_dry_run && is_joined && matches!(planned, Some(Ok(_)))) {
            self.0.lock().retain(|(_, of)| !of.same_channel(&answer));
        }
        planned
    }

    /// The flag says whether an earlier request has begun the plan. `None` at the limit.
    fn join(&self, order: &Order, make: BoxFuture<'static, Planned>) -> Option<(Answer, bool)> {
        let mut plans = self.0.lock();
        plans.retain(|(_, answer)| {
            let ended = answer.borrow().as_ref().map(|(at, _)| *at);
            ended.is_none_or(|at| at.elapsed() < KEEP)
        });
        if let Some((_, answer)) = plans.iter().find(|(of, _)| of == order) {
            return Some((answer.clone(), true));
        }
        if plans.len() >= PLANS_MAX {
            return None;
        }
        let (sender, answer) = watch::channel(None);
        tokio::spawn(async move {
            let planned = make.await;
            sender.send_replace(Some((Instant::now(), planned)));
        });
        plans.push((order.clone(), answer.clone()));
        Some((answer, false))
    }
}

#[cfg(test)]
mod tests {
    use futures::FutureExt as _;
    use model::BrokerId;
    use tokio::sync::oneshot;

    use super::super::jobs::tests::job_on;
    use super::*;

    #[tokio::test]
    async fn a_slow_plan_serves_the_repeated_dry_run_and_then_one_start() {
        let (plans, job) = (Plans::default(), job_on(BrokerId(0)));
        let (finish, finished) = oneshot::channel::<Planned>();
        let slow = async move { finished.await.unwrap() }.boxed();
        let first = plans.get(&job.order, slow, (Duration::ZERO, true)).await;
        assert_eq!(first, None);
        finish.send(Ok(job.clone())).unwrap();
        let anew: Planned = Err(Refused::Invalid("planned anew".to_owned()));
        for (is_dry_run, expected) in [
            (true, Ok(job.clone())),
            (false, Ok(job.clone())),
            (false, anew.clone()),
        ] {
            let make = std::future::ready(anew.clone()).boxed();
            let planned = plans.get(&job.order, make, (KEEP, is_dry_run)).await;
            assert_eq!(planned, Some(expected));
        }
    }
}
