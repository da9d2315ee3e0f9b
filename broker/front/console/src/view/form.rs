//! Forms. A form that comes back with an error shows the values that were sent.

use askama::Template;

use super::{Link, Text};
use crate::input::{Input, KEPT};
use crate::problem::{Problem, Result};
use crate::visit::Visit;

#[derive(Template)]
#[template(path = "form.html")]
pub(crate) struct Form {
    action: Link,
    /// Absent in a GET form.
    token: Option<String>,
    is_inline: bool,
    submit: String,
    is_dangerous: bool,
    cancel: Option<Link>,
    fields: Vec<Field>,
    sent: Option<Input>,
}

pub(crate) struct Field {
    name: &'static str,
    label: Text,
    control: Control,
    value: String,
    hint: &'static str,
    placeholder: &'static str,
    complete: &'static str,
    is_wide: bool,
    error: Option<Text>,
    /// The user has sent another value than the form has offered.
    is_edited: bool,
    /// The choice with which the value has an effect.
    needs: &'static str,
}

enum Control {
    Text,
    Suggesting(Vec<Text>),
    Hidden,
    Password,
    Check,
    Area { rows: u8, takes_file: bool },
    Select(Vec<(String, Text)>),
}

impl Form {
    /// Posts to the page itself.
    pub(crate) fn post(visit: &Visit, submit: &str) -> Self {
        Self::new(
            visit.here(),
            Some(visit.form_token.clone()),
            submit,
            visit.form.clone(),
        )
    }

    /// Puts its fields into the page's address.
    pub(crate) fn get(visit: &Visit, submit: &str) -> Self {
        Self::new(
            visit.here().without(&["skip", "cursor"]),
            None,
            submit,
            Some(visit.query.clone()),
        )
    }

    /// As [`Self::get`], in one row.
    pub(crate) fn filter(visit: &Visit, submit: &str) -> Self {
        Self {
            is_inline: true,
            ..Self::get(visit, submit)
        }
    }

    pub(crate) fn login(action: Link) -> Self {
        Self::new(action, Some(String::new()), "Log in", None)
    }

    pub(crate) fn cancel(self, link: Link) -> Self {
        Self {
            cancel: Some(link),
            ..self
        }
    }

    pub(crate) fn dangerous(self) -> Self {
        Self {
            is_dangerous: true,
            ..self
        }
    }

    /// Asks for the name of the object. The handler calls [`Self::check_confirmed`].
    pub(crate) fn confirm(self, name: &str) -> Self {
        self.dangerous()
            .field(Field::text("confirm", &format!("Type “{name}” to confirm")).wide())
    }

    pub(crate) fn check_confirmed(form: &Input, name: &str) -> Result<()> {
        let is_typed = form
            .text("confirm")
            .split_whitespace()
            .eq(api::escape::line(name).split_whitespace());
        is_typed.then_some(()).ok_or_else(|| {
            Problem::invalid("confirm", "the name does not match, so nothing was changed")
        })
    }

    pub(crate) fn field(mut self, field: impl Into<Option<Field>>) -> Self {
        let Some(mut field) = field.into() else {
            return self;
        };
        let sent = self.sent.as_ref().map(|sent| sent.peek(field.name));
        field.is_edited = sent.flatten().is_some_and(|sent| !field.offers(sent));
        match (&field.control, sent) {
            (Control::Password, _) => {}
            (_, Some(Some(value))) => value.clone_into(&mut field.value),
            (Control::Check, Some(None)) => field.value.clear(),
            _ => {}
        }
        if self.token.is_none() {
            self.action = self.action.without(&[field.name]);
        }
        self.fields.push(field);
        self
    }

    pub(super) fn is_get(&self) -> bool {
        self.token.is_none()
    }

    /// The refusal of the first field that the user has edited, and that is `unread`.
    pub(super) fn dropped(&self, unread: &[&str]) -> Option<Problem> {
        let mut edited = self.fields.iter().filter(|field| field.is_edited);
        let field = edited.find(|field| unread.contains(&field.name))?;
        let message = format!(
            "this value would have no effect without {}; clear it, or change the choice",
            field.needs
        );
        Some(Problem::invalid(field.name, message))
    }

    /// False if the problem is about no field of this form.
    pub(super) fn show_problem(&mut self, problem: &Problem) -> bool {
        // An API may name a part of a field, as in `configs.retention.ms`.
        let name = problem
            .field
            .as_deref()
            .and_then(|name| name.split(['.', '[']).next());
        let field = self
            .fields
            .iter_mut()
            .find(|field| !field.label.is_empty() && Some(field.name) == name);
        field
            .map(|field| field.error = Some(Text::new(&problem.sentence())))
            .is_some()
    }

    fn new(action: Link, token: Option<String>, submit: &str, sent: Option<Input>) -> Self {
        Self {
            action,
            token,
            is_inline: false,
            submit: submit.to_owned(),
            is_dangerous: false,
            cancel: None,
            fields: Vec::new(),
            sent,
        }
    }
}

impl Field {
    pub(crate) fn text(name: &'static str, label: &str) -> Self {
        Self {
            name,
            label: Text::new(label),
            control: Control::Text,
            value: String::new(),
            hint: "",
            placeholder: "",
            complete: "off",
            is_wide: false,
            error: None,
            is_edited: false,
            needs: "another choice",
        }
    }

    pub(crate) fn hidden(name: &'static str, value: impl ToString) -> Self {
        Self {
            control: Control::Hidden,
            ..Self::text(name, "").value(value)
        }
    }

    pub(crate) fn password(name: &'static str, label: &str) -> Self {
        Self {
            control: Control::Password,
            ..Self::text(name, label).complete("new-password")
        }
    }

    pub(crate) fn check(name: &'static str, label: &str) -> Self {
        Self {
            control: Control::Check,
            ..Self::text(name, label).wide()
        }
    }

    pub(crate) fn area(name: &'static str, label: &str, rows: u8) -> Self {
        Self {
            control: Control::Area {
                rows,
                takes_file: false,
            },
            ..Self::text(name, label).wide()
        }
    }

    /// A text area that can be filled from a file.
    pub(crate) fn document(name: &'static str, label: &str) -> Self {
        Self {
            control: Control::Area {
                rows: 12,
                takes_file: true,
            },
            ..Self::text(name, label).wide()
        }
    }

    /// Each option is a value and its label.
    pub(crate) fn select<T: AsRef<str>>(
        name: &'static str,
        label: &str,
        options: impl IntoIterator<Item = (T, T)>,
    ) -> Self {
        let options = options
            .into_iter()
            .map(|(value, label)| (value.as_ref().to_owned(), Text::new(label.as_ref())));
        Self {
            control: Control::Select(options.collect()),
            ..Self::text(name, label)
        }
    }

    pub(crate) fn vhost(visit: &Visit) -> Self {
        Self::select(
            "vhost",
            "Virtual host",
            visit.vhosts().map(|(name, _)| (name, name)),
        )
        .value(visit.vhost())
    }

    /// Absent for a user with one virtual host.
    pub(crate) fn vhost_filter(visit: &Visit) -> Option<Self> {
        let options = [("", "All")]
            .into_iter()
            .chain(visit.vhosts().map(|(name, _)| (name, name)));
        visit
            .vhosts()
            .nth(1)
            .map(|_| Self::select("vhost", "Virtual host", options))
    }

    pub(crate) fn value(self, value: impl ToString) -> Self {
        Self {
            value: value.to_string(),
            ..self
        }
    }

    pub(crate) fn suggest<'a>(self, values: impl Iterator<Item = &'a str>) -> Self {
        Self {
            control: Control::Suggesting(values.map(Text::new).collect()),
            ..self
        }
    }

    pub(crate) fn hint(self, hint: &'static str) -> Self {
        Self { hint, ..self }
    }

    /// Names the choice that the value needs, for the refusal of a value without effect.
    pub(crate) fn needs(self, needs: &'static str) -> Self {
        Self { needs, ..self }
    }

    /// Whether a browser sends this value if the user leaves the field alone.
    fn offers(&self, sent: &str) -> bool {
        match &self.control {
            Control::Hidden => true,
            Control::Select(options) => {
                let chosen = options.iter().find(|(value, _)| *value == self.value);
                (chosen.or_else(|| options.first())).is_some_and(|(value, _)| value == sent)
            }
            _ => sent.lines().eq(self.value.lines()),
        }
    }

    pub(crate) fn example(self, placeholder: &'static str) -> Self {
        Self {
            placeholder,
            ..self
        }
    }

    /// The value of `autocomplete`.
    pub(crate) fn complete(self, complete: &'static str) -> Self {
        Self { complete, ..self }
    }

    pub(crate) fn wide(self) -> Self {
        Self {
            is_wide: true,
            ..self
        }
    }
}
