//! Manifests of objects. The binary gives the broker an implementation, because the broker's crates do not know the resources.

use std::collections::{BTreeMap, BTreeSet};

use crate::admin::{Arguments, Binding, ErrorBody, Exchange, Group, Queue, Topic};

pub trait Manifests: std::fmt::Debug + Send + Sync {
    /// The YAML that declares an object, as `millrace export` prints it.
    ///
    /// # Errors
    /// No resource can declare the object.
    fn export(&self, object: Exported<'_>, cluster: &str) -> Result<String, ErrorBody>;

    /// The YAML of `applied` with `edit`. `applied` is the JSON of the manifest that an owner last applied.
    ///
    /// # Errors
    /// `millrace check` or the API server would refuse the result.
    fn edit(&self, applied: &str, edit: &Edit) -> Result<String, ErrorBody>;

    /// The names of the configs or arguments that `applied` sets, those of typed fields included.
    fn settings(&self, applied: &str) -> BTreeSet<String>;

    /// The lag objective in the JSON of a `ConsumerGroup`.
    fn lag_objective_seconds(&self, applied: &str) -> Option<f64>;
}

#[derive(Clone, Copy, Debug)]
pub enum Exported<'a> {
    Topic(&'a Topic),
    Queue(&'a Queue),
    Exchange(&'a Exchange),
    Group(&'a Group),
}

#[derive(Clone, Debug, PartialEq)]
pub enum Edit {
    /// For a resource of any kind.
    Nothing,
    /// `None` removes a config. Configs that are not named stay.
    Topic {
        partitions: Option<i32>,
        configs: BTreeMap<String, Option<String>>,
    },
    /// `null` removes an argument. Arguments that are not named stay.
    Queue {
        arguments: Arguments,
    },
    /// Of an `Exchange`.
    Bind(Binding),
    Unbind(Binding),
    /// Of a `ConsumerGroup`.
    Pause(bool),
}
