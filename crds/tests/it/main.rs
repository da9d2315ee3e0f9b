//! The definitions as wholes: their committed YAML, and every rule with what it lets in and keeps
//! out.

mod fresh;
mod names;
mod restore;
mod rules;
mod server;
mod versions;
