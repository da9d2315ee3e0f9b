//! Lets tasks wait for a condition on shared state.

use std::cell::RefCell;
use std::future::poll_fn;
use std::rc::{Rc, Weak};
use std::task::{Poll, Waker};

/// The code that changes the state calls [`Self::notify`].
#[derive(Default)]
pub struct Changes {
    wakers: RefCell<Vec<Waker>>,
    watchers: RefCell<Vec<Weak<dyn Fn()>>>,
}

impl Changes {
    pub fn notify(&self) {
        self.wakers.take().into_iter().for_each(Waker::wake);
        let call = |watcher: &Weak<dyn Fn()>| watcher.upgrade().map(|watcher| watcher()).is_some();
        self.watchers.borrow_mut().retain(call);
    }

    pub async fn until(&self, mut is_met: impl FnMut() -> bool) {
        self.until_some(|| is_met().then_some(())).await;
    }

    pub async fn until_some<T>(&self, mut look: impl FnMut() -> Option<T>) -> T {
        poll_fn(|context| {
            if let Some(found) = look() {
                return Poll::Ready(found);
            }
            let mut wakers = self.wakers.borrow_mut();
            if !wakers.iter().any(|waker| waker.will_wake(context.waker())) {
                wakers.push(context.waker().clone());
            }
            Poll::Pending
        })
        .await
    }

    /// Calls `watcher` at each change, for as long as it lives.
    pub(crate) fn watch(&self, watcher: &Rc<dyn Fn()>) {
        self.watchers.borrow_mut().push(Rc::downgrade(watcher));
    }
}
