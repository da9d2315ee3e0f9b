//! Keeps the background work of queues from delaying live traffic. `broker_runtime::background` has the budget.

mod cleaning;
mod drain;
mod removal;

pub(crate) use cleaning::CleaningPace;
pub(crate) use drain::Drain;
pub(crate) use removal::GradualDisk;
