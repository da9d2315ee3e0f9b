//! PEM text as Kafka takes it.

/// A properties file joins continued lines, so inline PEM has blanks or nothing where its line breaks were. This puts
/// each marker and each body on a line of its own.
pub(super) fn normalized(bytes: &[u8]) -> String {
    let text = String::from_utf8_lossy(bytes).replace("\\n", "\n");
    let mut lines = String::with_capacity(text.len());
    for part in text.split("-----") {
        if part.starts_with("BEGIN ") || part.starts_with("END ") {
            lines.extend(["-----", part, "-----"]);
        } else {
            lines.extend(part.split_whitespace());
        }
        lines.push('\n');
    }
    lines
}

pub(super) fn is_encrypted(text: &str) -> bool {
    text.contains("-----BEGIN ENCRYPTED") || text.contains("Proc-Type:4,ENCRYPTED")
}
