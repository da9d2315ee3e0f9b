//! Tests of the whole crate, on a store in memory.

mod cluster;
mod faulty;
mod objects;
mod points;
mod seeded;
