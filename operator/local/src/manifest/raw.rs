//! The objects of files as they are written, of any API group and without a verdict on them.

use std::path::Path;

use serde_json::Value;

use super::{Document, Error, Problem, RESOURCES_BYTES_MAX, Sources, document, refuse, source};

/// `wrap` turns the text of a file in another format into a document. A directory yields its `rabbitmq.conf` too.
///
/// # Errors
/// The syntax errors of all files, or the first limit that is passed.
pub fn read(
    sources: &Sources,
    file_bytes_max: u64,
    wrap: fn(&Path, &str) -> Option<String>,
    warnings: &mut Vec<Problem>,
) -> Result<Vec<Document>, Error> {
    let (mut documents, mut problems, mut bytes) = (Vec::new(), Vec::new(), 0);
    for file in sources.files(&["rabbitmq.conf", "enabled_plugins"], warnings)? {
        let text = source::text_up_to(&file, file_bytes_max, warnings)?;
        let file = source::name(&file);
        let text = wrap(file, &text).unwrap_or(text);
        match document::parse(file, &text, warnings) {
            Ok(parsed) => {
                bytes += parsed.iter().map(|one| one.root.bytes).sum::<usize>();
                documents.extend(parsed);
            }
            Err(problem) => problems.push(problem),
        }
        if bytes > RESOURCES_BYTES_MAX {
            let reason = format!(
                "the files up to here take more than {} MiB of memory; give fewer at once",
                RESOURCES_BYTES_MAX >> 20
            );
            problems.push(Problem::at(file, 0, reason));
            break;
        }
    }
    refuse(problems)?;
    Ok(documents)
}

/// # Errors
/// The first syntax error.
pub fn parse(file: &Path, text: &str) -> Result<Vec<Document>, Problem> {
    document::parse(file, text, &mut Vec::new())
}

/// The object as kubectl would send it. A missing `apiVersion` or `kind` is an empty string.
#[must_use]
pub fn value(document: &Document) -> Value {
    document.to_json()
}
