//! Tests of the whole workspace and of the binary as a user runs it.

mod broker;
mod check;
mod edges;
mod local;
mod login;
