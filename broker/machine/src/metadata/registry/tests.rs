use model::schema::Compatibility;

use super::*;
use crate::metadata::command::{self, Command, Reply};
use crate::metadata::feature::Level;
use crate::metadata::image::Image;

#[derive(Default)]
struct Log(Image);

impl Log {
    fn ask(&mut self, request: Request) -> Result<Outcome, Refusal> {
        let before = self.0.registry.clone();
        let Reply::Registry(answer) = self
            .0
            .apply(Command::Registry(request), 0, self.0.index + 1)
        else {
            panic!("another reply");
        };
        assert!(
            answer.is_ok() || self.0.registry == before,
            "a refusal changes nothing"
        );
        let snapshot = serde_json::to_string(&self.0).unwrap();
        assert_eq!(
            serde_json::from_str::<Image>(&snapshot).unwrap().registry,
            self.0.registry
        );
        answer
    }

    /// Schemas with the same number are the same.
    fn judge(&self, subject: &str, schema: u128, references: &[(&str, i32)]) -> Registration {
        let references = references.iter().map(|(subject, version)| Reference {
            name: "name".to_owned(),
            subject: (*subject).to_owned(),
            version: *version,
        });
        let references: Vec<Reference> = references.collect();
        Registration {
            subject: subject.to_owned(),
            id: None,
            version: None,
            revision: self.0.registry.revision(subject, &references),
            schema: Arc::new(Schema {
                format: Format::Avro,
                text: schema.to_string(),
                references,
                metadata: None,
                fingerprint: Uuid::from_u128(schema),
                guid: Uuid::from_u128(schema),
            }),
        }
    }

    fn submit(&mut self, registration: Registration) -> Result<(i32, i32), Refusal> {
        match self.ask(Request::Register(registration.into()))? {
            Outcome::Registered { id, version } => Ok((id, version)),
            other => panic!("{other:?}"),
        }
    }

    fn register(&mut self, subject: &str, schema: u128) -> Result<(i32, i32), Refusal> {
        self.submit(self.judge(subject, schema, &[]))
    }

    fn import(
        &mut self,
        subject: &str,
        schema: u128,
        id: i32,
        version: Option<i32>,
    ) -> Result<(i32, i32), Refusal> {
        self.submit(Registration {
            id: Some(id),
            version,
            ..self.judge(subject, schema, &[])
        })
    }

    fn delete(
        &mut self,
        subject: &str,
        version: Option<i32>,
        is_permanent: bool,
    ) -> Result<Outcome, Refusal> {
        self.ask(Request::Delete {
            subject: subject.to_owned(),
            version,
            is_permanent,
        })
    }

    fn mode(&mut self, scope: &str, mode: Mode, is_forced: bool) -> Result<Outcome, Refusal> {
        self.ask(Request::SetMode {
            scope: scope.to_owned(),
            mode: Some(mode),
            is_forced,
        })
    }

    fn level(&mut self, scope: &str, level: Compatibility) {
        let config = Some(Config {
            compatibility: Some(level),
            ..Config::default()
        });
        self.ask(Request::Configure {
            scope: scope.to_owned(),
            config,
        })
        .unwrap();
    }
}

#[test]
fn a_schema_has_one_id_in_a_context_and_no_id_is_given_twice() {
    let mut log = Log::default();
    assert_eq!(log.register("a", 10), Ok((1, 1)));
    assert_eq!(log.register("a", 11), Ok((2, 2)));
    assert_eq!(log.register("a", 10), Ok((1, 1)));
    assert_eq!(log.register("b", 11), Ok((2, 1)));
    assert_eq!(log.register(":.x:a", 11), Ok((1, 1)));
    assert_eq!(log.0.registry.with_guid(Uuid::from_u128(11)).count(), 2);
    for subject in ["a", "b", ":.x:a"] {
        log.delete(subject, None, false).unwrap();
        log.delete(subject, None, true).unwrap();
    }
    let registry = &log.0.registry;
    assert_eq!(
        (
            registry.bytes,
            registry.versions,
            registry.guids.len(),
            registry.subjects.len()
        ),
        (0, 0, 0, 0)
    );
    assert_eq!(log.register("a", 10), Ok((3, 1)));
}

#[test]
fn a_soft_deleted_version_keeps_its_id_and_its_number() {
    let mut log = Log::default();
    log.register("a", 10).unwrap();
    log.level("a", Compatibility::Full);
    assert_eq!(
        log.delete("a", Some(1), true),
        Err(Refusal::VersionIsLive("a".into(), 1))
    );
    assert_eq!(
        log.delete("a", None, true),
        Err(Refusal::SubjectIsLive("a".into()))
    );
    assert_eq!(
        log.delete("a", Some(1), false),
        Ok(Outcome::Deleted(vec![1]))
    );
    assert_eq!(
        log.delete("a", Some(1), false),
        Err(Refusal::VersionIsDeleted("a".into(), 1))
    );
    assert_eq!(
        log.delete("a", None, false),
        Err(Refusal::SubjectIsDeleted("a".into()))
    );
    assert!(log.0.registry.stored("", 1).is_some() && log.0.registry.settings.is_empty());
    assert_eq!(log.register("a", 10), Ok((1, 2)));
}

#[test]
fn a_judgement_of_an_earlier_state_is_stale() {
    type Change = fn(&mut Log);
    let changes: [(Change, bool); 4] = [
        (|log| drop(log.register("a", 12)), true),
        (|log| log.level("", Compatibility::Full), true),
        (|log| drop(log.register("base", 12)), true),
        (|log| drop(log.register("other", 12)), false),
    ];
    for (change, is_stale) in changes {
        let mut log = Log::default();
        log.register("base", 10).unwrap();
        let judged = log.judge("a", 11, &[("base", 1)]);
        change(&mut log);
        assert_eq!(log.submit(judged).err(), is_stale.then_some(Refusal::Stale));
    }
}

#[test]
fn a_reference_never_dangles() {
    let mut log = Log::default();
    log.register(":.x:base", 10).unwrap();
    assert_eq!(
        log.submit(log.judge("a", 11, &[("base", 1)])),
        Err(Refusal::UnknownReference("base".into(), 1))
    );
    log.submit(log.judge(":.x:a", 11, &[("base", 1)])).unwrap();
    let referenced = Err(Refusal::Referenced(":.x:base".into(), 1));
    assert_eq!(log.delete(":.x:base", None, false), referenced);
    log.delete(":.x:a", None, false).unwrap();
    log.delete(":.x:base", None, false).unwrap();
    assert!(log.submit(log.judge(":.x:b", 11, &[("base", 1)])).is_err());
    assert_eq!(log.delete(":.x:base", None, true), referenced);
    log.delete(":.x:a", None, true).unwrap();
    log.delete(":.x:base", None, true).unwrap();
}

#[test]
fn an_import_keeps_its_numbers_and_rebinds_nothing() {
    let mut log = Log::default();
    log.register("a", 10).unwrap();
    assert_eq!(
        log.import("b", 11, 7, None),
        Err(Refusal::NotImporting("b".into()))
    );
    assert_eq!(log.mode("", Mode::Import, false), Err(Refusal::NotEmpty));
    log.mode(":.x:", Mode::Import, false).unwrap();
    log.mode("", Mode::Import, true).unwrap();
    assert_eq!(log.register("b", 11), Err(Refusal::Importing("b".into())));
    assert_eq!(log.import("b", 11, 7, Some(3)), Ok((7, 3)));
    assert_eq!(log.import("b", 11, 7, Some(3)), Ok((7, 3)));
    assert_eq!(log.import("b", 10, 5, Some(1)), Ok((5, 1)));
    assert_eq!(log.import("b", 12, 7, None), Err(Refusal::IdIsTaken(7)));
    assert_eq!(
        log.import("b", 12, 8, Some(3)),
        Err(Refusal::VersionIsTaken("b".into(), 3))
    );
    log.import(":.x:c", 10, i32::MAX, None).unwrap();
    for scope in ["", ":.x:"] {
        log.mode(scope, Mode::ReadWrite, false).unwrap();
    }
    assert_eq!(log.register("b", 10), Ok((5, 1)));
    assert_eq!(log.register("b", 12), Ok((8, 4)));
    assert_eq!(log.register(":.x:c", 11), Err(Refusal::NumbersUsedUp));
}

#[test]
fn a_read_only_subject_answers_only_what_it_has() {
    let mut log = Log::default();
    log.register(":.x:a", 10).unwrap();
    log.mode(":.x:", Mode::ReadOnly, false).unwrap();
    assert_eq!(log.register(":.x:a", 10), Ok((1, 1)));
    assert_eq!(
        log.register(":.x:a", 11),
        Err(Refusal::ReadOnly(":.x:a".into()))
    );
    assert_eq!(
        log.delete(":.x:a", None, false),
        Err(Refusal::ReadOnly(":.x:a".into()))
    );
    assert_eq!(log.register("a", 11), Ok((1, 1)));
}

#[test]
fn every_name_has_one_spelling() {
    for (context, given, expected) in [
        ("", "a", "a"),
        ("", ":.:a", "a"),
        (".x", "a", ":.x:a"),
        (".x", ":.:a", "a"),
        (".x", ":.y:a:b", ":.y:a:b"),
        ("", ":.y", ":.y:"),
        ("", ":.::.y:a", ":.::.y:a"),
    ] {
        assert_eq!(name::qualified(context, given), expected);
        assert_eq!(name::qualified("", expected), expected);
    }
}

#[test]
fn the_registry_needs_its_level_and_leaves_older_snapshots_as_they_are() {
    let mut log = Log::default();
    assert!(!serde_json::to_string(&log.0).unwrap().contains("registry"));
    log.0.level = Level(8);
    let command = Command::Registry(Request::Register(log.judge("a", 10, &[]).into()));
    assert_eq!(
        log.0.admits(&command),
        Err(command::Refusal::LevelTooLow {
            needed: 9,
            finalized: 8
        })
    );
}

#[test]
fn a_forced_recovery_gives_no_forgotten_id_to_another_schema() {
    let mut log = Log::default();
    assert_eq!(log.register("a", 1), Ok((1, 1)));
    let resume = crate::metadata::recovery::Request::Resume {
        number: 1,
        lost: Vec::new(),
        is_cut: true,
    };
    log.0.apply(Command::Recovery(resume), 0, log.0.index + 1);
    assert_eq!(log.register("b", 1), Ok((1, 1)));
    assert_eq!(log.register("a", 2), Ok((10_002, 2)));
    assert_eq!(log.register(":.new:a", 3), Ok((10_001, 1)));
}
