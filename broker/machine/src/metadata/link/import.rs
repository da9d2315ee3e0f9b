//! The mode of the schema registry while links copy schemas.

use serde::{Deserialize, Serialize};

use super::super::image::Image;
use super::super::registry::{Entry, Mode, Request};

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Import {
    /// The last mode that an administrator has set for the whole registry.
    pub mode_before: Option<Mode>,
}

pub(super) fn begin(image: &mut Image, now_ms: i64) {
    let mode_before = image.registry.own_settings("").mode;
    if image.links.import.is_none() || mode_before != Some(Mode::Import) {
        image.links.import = Some(Import { mode_before });
        set_mode(image, Some(Mode::Import), now_ms);
    }
}

pub(super) fn end(image: &mut Image, now_ms: i64) {
    if let Some(import) = image.links.import.take()
        && image.registry.mode("") == Mode::Import
    {
        set_mode(image, import.mode_before, now_ms);
    }
}

fn set_mode(image: &mut Image, mode: Option<Mode>, now_ms: i64) {
    let request = Request::SetMode {
        scope: String::new(),
        mode,
        is_forced: true,
    };
    let index = image.revision();
    let _never_refused = image.registry.carry_out(request, Entry { index, now_ms });
}
