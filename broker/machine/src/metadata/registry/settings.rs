//! Configs and modes. A subject takes what it lacks from its context, and a context from the whole registry.

use model::schema::{Compatibility, Policy};
use serde::{Deserialize, Serialize};

use super::{Entry, Outcome, Refusal, Registry, name};

#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Settings {
    pub config: Option<Config>,
    pub mode: Option<Mode>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Config {
    pub compatibility: Option<Compatibility>,
    pub policy: Option<Policy>,
    pub normalize: Option<bool>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "UPPERCASE")]
pub enum Mode {
    #[default]
    ReadWrite,
    ReadOnly,
    /// New versions bring their ids, and are not compared.
    Import,
}

impl Config {
    /// Takes what it lacks from `other`.
    #[must_use]
    pub fn or(self, other: Self) -> Self {
        Self {
            compatibility: self.compatibility.or(other.compatibility),
            policy: self.policy.or(other.policy),
            normalize: self.normalize.or(other.normalize),
        }
    }
}

impl Registry {
    pub fn own_settings(&self, scope: &str) -> Settings {
        self.settings.get(scope).copied().unwrap_or_default()
    }

    pub fn config(&self, scope: &str) -> Config {
        let given = self
            .inherited(scope)
            .into_iter()
            .filter_map(|settings| settings.config);
        given.fold(Config::default(), Config::or)
    }

    pub fn mode(&self, scope: &str) -> Mode {
        self.inherited(scope)
            .into_iter()
            .find_map(|settings| settings.mode)
            .unwrap_or_default()
    }

    fn inherited(&self, scope: &str) -> [Settings; 3] {
        [scope, &name::qualified(name::context(scope), ""), ""]
            .map(|scope| self.own_settings(scope))
    }

    pub(super) fn configure(
        &mut self,
        scope: &str,
        config: Option<Config>,
        at: Entry,
    ) -> Result<Outcome, Refusal> {
        if self.mode(scope) == Mode::ReadOnly {
            return Err(Refusal::ReadOnly(scope.to_owned()));
        }
        let own = self.own_settings(scope);
        let config = config.map(|config| config.or(own.config.unwrap_or_default()));
        Ok(self.replace_settings(scope, Settings { config, ..own }, at))
    }

    pub(super) fn set_mode(
        &mut self,
        scope: &str,
        mode: Option<Mode>,
        is_forced: bool,
        at: Entry,
    ) -> Result<Outcome, Refusal> {
        let begins_import = mode == Some(Mode::Import) && self.mode(scope) != Mode::Import;
        if begins_import && !is_forced && self.has_live_subject(scope) {
            return Err(Refusal::NotEmpty);
        }
        let own = self.own_settings(scope);
        Ok(self.replace_settings(scope, Settings { mode, ..own }, at))
    }

    fn has_live_subject(&self, scope: &str) -> bool {
        let is_live = |subject: &str| self.numbers(subject, false).next().is_some();
        match name::without_context(scope) {
            "" => self
                .subjects
                .keys()
                .any(|subject| subject.starts_with(scope) && is_live(subject)),
            _ => is_live(scope),
        }
    }

    pub(super) fn replace_settings(
        &mut self,
        scope: &str,
        settings: Settings,
        at: Entry,
    ) -> Outcome {
        self.settings_revision = at.index;
        let before = match settings == Settings::default() {
            true => self.settings.remove(scope),
            false => self.settings.insert(scope.into(), settings),
        };
        Outcome::Replaced(before.unwrap_or_default())
    }
}
