//! Refuses a form with a value that the broker has not used.
//!
//! An [`Input`](crate::input::Input) notes each value that a handler reads. A handler therefore reads a value only
//! where it obeys it, and needs no check for the choices with which the value has no effect.

use crate::page;
use crate::problem::Result;
use crate::view::Page;
use crate::visit::Visit;

/// The page, or only its form with the refusal if its results ignore a field of that form.
pub(crate) fn check_page(visit: &Visit, page: Page) -> Page {
    match page.dropped_from_query(&visit.query.unread()) {
        Some(problem) => page.without_results().problem(problem),
        None => page,
    }
}

/// Runs before a POST takes effect. The page is built only if a value is unread, since only it knows the defaults.
pub(crate) fn check_post(visit: &Visit) -> Result<()> {
    let (Some(form), Some(route)) = (&visit.form, page::find(visit.path)) else {
        return Ok(());
    };
    let unread = form.unread();
    if unread.is_empty() && !route.has_plan {
        return Ok(());
    }
    let Some(page) = route.page(visit).transpose()? else {
        return Ok(());
    };
    let of_plan = || page.dropped_from_query(&visit.query.unread());
    let problem = page.dropped_from_post(&unread).or_else(of_plan);
    problem.map_or(Ok(()), Err)
}
