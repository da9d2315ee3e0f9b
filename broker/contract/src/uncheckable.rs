//! Refuses the change that would first enforce a schema with a pattern that cannot be checked. Without this, the check
//! would refuse each message.

use machine::metadata::command::{Command, Refusal};
use machine::metadata::image::Image;
use machine::metadata::registry::{Request, Schema};
use model::schema::Format;

use crate::enforced::{attached_subjects, is_checked, latest};
use crate::{budget, parse_stored};

pub(crate) fn refuse_uncheckable(image: &Image, command: &Command) -> Result<(), Refusal> {
    if let Command::Registry(Request::Register(new)) = command {
        let is_checked = || is_checked(image, &new.subject, &new.schema);
        let reason = reason(image, &new.subject, &new.schema, is_checked);
        return reason.map_or(Ok(()), |reason| Err(Refusal::InvalidArgument(reason)));
    }
    for subject in attached_subjects(image, command) {
        let Some(latest) = latest(image, &subject) else {
            continue;
        };
        // A check that exists already may be declared again.
        let is_new = || !is_checked(image, &subject, latest);
        if let Some(reason) = reason(image, &subject, latest, is_new) {
            return Err(match command {
                Command::CreateTopic { .. }
                | Command::AlterConfigs { .. }
                | Command::ReviseConfigs { .. } => Refusal::InvalidConfig(reason),
                _ => Refusal::InvalidArgument(reason),
            });
        }
    }
    Ok(())
}

/// `applies` searches all checks, so it is asked last.
fn reason(
    image: &Image,
    subject: &str,
    schema: &Schema,
    applies: impl FnOnce() -> bool,
) -> Option<String> {
    if schema.format != Format::Json {
        return None;
    }
    let why = budget::parsing(|| {
        parse_stored(&image.registry, subject, schema)
            .ok()?
            .uncheckable()
    })?;
    applies().then(|| {
        format!("a check of the subject '{subject}' would refuse every value that a pattern applies to, because {why}")
    })
}
