//! The checks of a metadata command that need parsed schemas. The broker that submits the command runs them.

use machine::metadata::command::{Command, Refusal};
use machine::metadata::image::Image;
use machine::metadata::registry::Request;
use model::schema::Format;

use crate::uncheckable::refuse_uncheckable;
use crate::{budget, parse_stored};

/// An older broker cannot parse a Protobuf schema with undefined options.
const UNDEFINED_OPTIONS_LEVEL: i16 = 10;

/// # Errors
/// Some broker could not check messages by a schema after this command.
pub fn validate(image: &Image, command: &Command) -> Result<(), Refusal> {
    if let Command::Registry(Request::Register(new)) = command
        && new.schema.format == Format::Protobuf
        && image.level.0 < UNDEFINED_OPTIONS_LEVEL
        && budget::parsing(|| parse_stored(&image.registry, &new.subject, &new.schema))
            .is_ok_and(|schema| schema.has_undefined_options())
    {
        return Err(Refusal::LevelTooLow {
            needed: UNDEFINED_OPTIONS_LEVEL,
            finalized: image.level.0,
        });
    }
    refuse_uncheckable(image, command)
}
