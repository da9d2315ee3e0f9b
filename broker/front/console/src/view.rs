//! The components that pages are made of. Each has one template, and askama escapes all text in them.

mod card;
mod chart;
mod code;
mod command;
mod form;
pub(crate) mod layout;
mod link;
mod list;
mod page;
mod table;
#[cfg(test)]
mod tests;
mod text;
pub(crate) mod unit;

use askama::filters::HtmlSafe;

pub(crate) use card::{Block, Card, Facts, Notice, Tile};
pub(crate) use chart::Chart;
pub(crate) use code::{Diff, indent_json};
pub(crate) use command::Command;
pub(crate) use form::{Field, Form};
pub(crate) use link::Link;
pub(crate) use list::List;
pub(crate) use page::{Page, Reply};
pub(crate) use table::Table;
pub(crate) use text::{Line, Span, Text, Tone, line, row};

// Templates that other templates embed. No other type may be listed here.
impl HtmlSafe for Card {}
impl HtmlSafe for Diff {}
impl HtmlSafe for Form {}
impl HtmlSafe for Line {}
impl HtmlSafe for Notice {}
impl HtmlSafe for Page {}
impl HtmlSafe for Table {}
