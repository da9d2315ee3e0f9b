//! Process-wide services of a broker: clocks, the barrier of backups, the budget of background work,
//! disk figures, the budget of memory, the rule for idle connections, memory trimming,
//! metrics and log levels.
#![deny(unsafe_code)]

pub mod background;
pub mod clock;
pub mod cut;
#[cfg(any(test, feature = "testing"))]
pub mod dice;
pub mod disk;
pub mod idle;
pub mod memory;
#[cfg(any(test, feature = "testing"))]
pub mod process;
pub mod slow_sync;
pub mod task;
pub mod telemetry;
pub mod trim;
pub mod worker;
