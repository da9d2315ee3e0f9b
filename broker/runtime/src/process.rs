//! Simulated processes: many brokers in one thread, each with tasks and a clock of its own, in virtual time.
//!
//! What a task spawns belongs to its process and ends with it. Which task goes on next, of those that can, is
//! drawn: so a seed has always the same order, and many seeds have the orders that threads bring about. (Tokio's
//! runtime draws some of its order from the system, and ends no part of its tasks.)
//!
//! Outside of a simulation, as in most tests, everything here is Tokio's.

pub(crate) mod task;
mod timer;

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::pin::Pin;
use std::rc::Rc;
use std::sync::Arc;
use std::task::{Context, Wake, Waker};
use std::time::Duration;

use parking_lot::Mutex;
use tokio::time::Instant;

pub use timer::{Elapsed, Sleep, Timeout, sleep, sleep_until, timeout, timeout_at};

/// A run that goes on for longer goes round in circles.
const POLLS_MAX: u64 = 20_000_000;
/// Milliseconds since 1970 when a simulation begins.
const BEGINS_MS: i64 = 1_700_000_000_000;

type Task = Pin<Box<dyn Future<Output = ()>>>;

/// One life of a broker.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Process {
    pub number: u64,
    /// By how much its clock is wrong.
    pub ahead_ms: i64,
}

/// What is no part of any broker.
pub const WORLD: Process = Process {
    number: 0,
    ahead_ms: 0,
};

thread_local! {
    /// The simulation that this thread runs.
    static HERE: RefCell<Option<Here>> = const { RefCell::new(None) };
}

struct Here {
    began: Instant,
    now: Instant,
    process: Process,
    spawned: Vec<(Process, Task)>,
    ended: Vec<Process>,
    /// By the moment they are due and the order in which they were made.
    timers: BTreeMap<(Instant, u64), Waker>,
    timers_made: u64,
    draw: Rc<dyn Fn(usize) -> usize>,
}

/// Must neither drop a task nor run one.
fn here<T>(with: impl FnOnce(&mut Here) -> T) -> Option<T> {
    HERE.with_borrow_mut(|here| here.as_mut().map(with))
}

// === what tasks ask for ===

/// Does something as if a task of `process` did it.
pub fn within<T>(process: Process, work: impl FnOnce() -> T) -> T {
    let before = here(|here| std::mem::replace(&mut here.process, process));
    let done = work();
    if let Some(before) = before {
        here(|here| here.process = before);
    }
    done
}

pub fn spawn(process: Process, task: impl Future<Output = ()> + 'static) {
    let task: Task = Box::pin(task);
    here(|here| here.spawned.push((process, task)));
}

/// Takes a task over for the process that this runs in; gives it back where there is none.
pub fn adopt<F: Future<Output = ()> + 'static>(task: F) -> Option<F> {
    match here(|here| here.process) {
        Some(process) => {
            spawn(process, task);
            None
        }
        None => Some(task),
    }
}

/// Kills it: none of its tasks goes on.
pub fn end(process: Process) {
    here(|here| here.ended.push(process));
}

pub fn is_simulated() -> bool {
    here(|_| ()).is_some()
}

/// What the clock of this process shows, in milliseconds since 1970.
pub fn wall_ms() -> Option<i64> {
    let (elapsed, ahead_ms) = here(|here| (here.now - here.began, here.process.ahead_ms))?;
    let elapsed = i64::try_from(elapsed.as_millis()).unwrap_or(i64::MAX);
    Some(BEGINS_MS + elapsed + ahead_ms)
}

/// Since the simulation began.
pub fn elapsed() -> Duration {
    here(|here| here.now - here.began).unwrap_or_default()
}

pub fn now() -> Instant {
    here(|here| here.now).unwrap_or_else(Instant::now)
}

/// A number below `sides`, from the seed of the simulation. 0 outside of one.
pub fn draw(sides: usize) -> usize {
    here(|here| here.draw.clone()).map_or(0, |draw| draw(sides))
}

/// The time that another thread would take to begin its work: a few milliseconds at most, but rarely much more.
pub(crate) fn scheduling_delay() -> Duration {
    let longest_us = if draw(100) == 0 { 100_000 } else { 4_000 };
    Duration::from_micros(100 + draw(longest_us) as u64)
}

// === the simulation ===

/// Runs `main`, and what comes of it, until it ends. `draw` chooses among so many.
pub fn simulate<F>(draw: impl Fn(usize) -> usize + 'static, main: impl FnOnce() -> F)
where
    F: Future<Output = ()> + 'static,
{
    // Never driven; there for those who only ask whether there is one.
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_time()
        .build();
    let runtime = runtime.unwrap_or_else(|error| panic!("no runtime: {error}"));
    let _entered = runtime.enter();
    let now = Instant::now();
    HERE.set(Some(Here {
        began: now,
        now,
        process: WORLD,
        spawned: Vec::new(),
        ended: Vec::new(),
        timers: BTreeMap::new(),
        timers_made: 0,
        draw: Rc::new(draw),
    }));
    let _over = Over;
    spawn(WORLD, main());
    Tasks::default().run();
}

/// Ends the simulation of this thread, also when it panics.
struct Over;

impl Drop for Over {
    fn drop(&mut self) {
        // What is in it asks for it while it goes.
        let here = HERE.take();
        drop(here);
    }
}

/// By number; that of `main` is 0.
#[derive(Default)]
struct Tasks {
    tasks: BTreeMap<u64, Spawned>,
    next: u64,
    woken: Arc<Woken>,
    ended: BTreeSet<u64>,
}

struct Spawned {
    process: Process,
    task: Task,
    waker: Waker,
}

/// Tasks that can go on.
#[derive(Default)]
struct Woken(Mutex<BTreeSet<u64>>);

struct Wakes {
    task: u64,
    woken: Arc<Woken>,
}

impl Wake for Wakes {
    fn wake(self: Arc<Self>) {
        self.woken.0.lock().insert(self.task);
    }
}

impl Woken {
    fn take(&self) -> Option<u64> {
        let mut tasks = self.0.lock();
        let at = match tasks.len() {
            0 | 1 => 0,
            several => draw(several),
        };
        let task = *tasks.iter().nth(at)?;
        tasks.remove(&task);
        Some(task)
    }
}

impl Tasks {
    fn run(&mut self) {
        for _ in 0..POLLS_MAX {
            self.take_over();
            match self.woken.take() {
                Some(0) if self.poll(0) => return,
                Some(0) => {}
                Some(task) => {
                    self.poll(task);
                }
                None => assert!(advance(), "nothing is left that could happen"),
            }
        }
        panic!("the simulation does not come to an end");
    }

    /// Whether it has ended.
    fn poll(&mut self, number: u64) -> bool {
        let Some(mut spawned) = self.tasks.remove(&number) else {
            return false;
        };
        let process = spawned.process;
        let mut context = Context::from_waker(&spawned.waker);
        let task = &mut spawned.task;
        if within(process, || task.as_mut().poll(&mut context)).is_pending() {
            self.tasks.insert(number, spawned);
            return false;
        }
        within(process, || drop(spawned));
        true
    }

    /// Spawned and killed since.
    fn take_over(&mut self) {
        let news = here(|here| {
            (
                std::mem::take(&mut here.ended),
                std::mem::take(&mut here.spawned),
            )
        });
        let (ended, spawned) = news.unwrap_or_default();
        for process in ended {
            self.ended.insert(process.number);
            let tasks = self.tasks.iter();
            let its = tasks.filter(|(_, spawned)| spawned.process == process);
            for number in its.map(|(number, _)| *number).collect::<Vec<_>>() {
                let task = self.tasks.remove(&number);
                within(process, || drop(task));
            }
        }
        for (process, task) in spawned {
            if self.ended.contains(&process.number) {
                within(process, || drop(task));
                continue;
            }
            let wakes = Wakes {
                task: self.next,
                woken: self.woken.clone(),
            };
            self.woken.0.lock().insert(self.next);
            let waker = Waker::from(Arc::new(wakes));
            let spawned = Spawned {
                process,
                task,
                waker,
            };
            self.tasks.insert(self.next, spawned);
            self.next += 1;
        }
    }
}

/// Goes on to the next moment at which something is due; false if there is none.
fn advance() -> bool {
    let due = here(|here| {
        let (at, _) = *here.timers.first_key_value()?.0;
        here.now = here.now.max(at);
        let later = here.timers.split_off(&(at, u64::MAX));
        Some(std::mem::replace(&mut here.timers, later))
    });
    let due = due.flatten();
    let is_some = due.is_some();
    due.into_iter()
        .flat_map(BTreeMap::into_values)
        .for_each(Waker::wake);
    is_some
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_a_process_has_begun_ends_with_it() {
        let seen = Rc::new(RefCell::new(Vec::new()));
        let told = seen.clone();
        let broker = Process {
            number: 1,
            ahead_ms: 500,
        };
        simulate(
            |_| 0,
            move || async move {
                let ticks = seen.clone();
                let begun = async move {
                    let inner = async move {
                        loop {
                            sleep(Duration::from_secs(1)).await;
                            ticks.borrow_mut().push(wall_ms());
                        }
                    };
                    assert!(adopt(inner).is_none());
                };
                spawn(broker, begun);
                sleep(Duration::from_millis(2_500)).await;
                end(broker);
                sleep(Duration::from_secs(10)).await;
            },
        );
        let at = |ms: i64| Some(BEGINS_MS + 500 + ms);
        assert_eq!(*told.borrow(), [at(1_000), at(2_000)]);
        assert_eq!(wall_ms(), None);
    }
}
