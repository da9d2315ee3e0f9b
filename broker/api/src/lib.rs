//! What broker and operator agree on: the admin HTTP API's types and client, the config catalogue, port numbers, metric
//! names.
//!
//! Depends on no other crate of the workspace, so ids are plain numbers here.
#![forbid(unsafe_code)]

pub mod admin;
pub mod arguments;
pub mod client;
pub mod config;
pub mod escape;
pub mod foreign_directory;
pub mod http;
pub mod identity;
pub mod listener;
pub mod manifest;
pub mod metric;
pub mod mqtt;
pub mod oauth;
pub mod port;
pub mod secret;
pub mod time;
