//! Names of subjects. `:.context:name` is a subject in a context, and a name without that prefix is in the default context.

/// The context with its dot, if the name has one, and the rest. The default context is empty.
fn split(name: &str) -> (Option<&str>, &str) {
    let Some(rest) = name.strip_prefix(':').filter(|rest| rest.starts_with('.')) else {
        return (None, name);
    };
    let (context, subject) = rest.split_once(':').unwrap_or((rest, ""));
    (Some(if context == "." { "" } else { context }), subject)
}

pub fn context(name: &str) -> &str {
    split(name).0.unwrap_or_default()
}

pub fn without_context(name: &str) -> &str {
    split(name).1
}

/// The one spelling of `name`. It is put into `context` unless it names its own.
pub fn qualified(context: &str, name: &str) -> String {
    let (own, subject) = split(name);
    match own.unwrap_or(context) {
        // Without the prefix, such a subject would read as a context.
        "" if split(subject).0.is_some() => format!(":.:{subject}"),
        "" => subject.to_owned(),
        context => format!(":{context}:{subject}"),
    }
}

/// The topic whose ACLs a subject has.
pub fn topic_of(subject: &str) -> &str {
    subject
        .strip_suffix("-value")
        .or_else(|| subject.strip_suffix("-key"))
        .unwrap_or(subject)
}
