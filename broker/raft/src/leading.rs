//! What a group's machine has been told of leading.
#![allow(unreachable_pub, reason = "the `testing` feature exports it")]

use super::StateMachine;

/// The term in which the machine was told that it leads, until it is told that this is over.
#[derive(Debug, Default)]
pub struct Leading(Option<u64>);

impl Leading {
    pub fn is_leading(&self) -> bool {
        self.0.is_some()
    }

    /// The next entry is of that term. `leads`: this broker leads in it.
    ///
    /// An entry of a later leader ends the leadership, whether or not [`Self::follow`] was called: who watches for
    /// that does so beside the entries, and two brokers would deliver what the entry gives a consumer.
    pub fn reach(&mut self, term: u64, leads: bool, machine: &mut dyn StateMachine) {
        if self.0 == Some(term) {
            return;
        }
        if leads {
            self.0 = Some(term);
            machine.leadership(true, term);
        } else {
            self.follow(machine);
        }
    }

    /// Leadership of an earlier term is over.
    pub fn follow(&mut self, machine: &mut dyn StateMachine) {
        if let Some(term) = self.0.take() {
            machine.leadership(false, term);
        }
    }
}

#[cfg(test)]
mod tests {
    use std::io::{self, Read};

    use bytes::Bytes;

    use super::*;
    use crate::{Entry, Snapshot, Stuck};

    #[derive(Default)]
    struct Told(Vec<(bool, u64)>);

    impl StateMachine for Told {
        fn apply(&mut self, _entry: &Entry) -> Result<Vec<Bytes>, Stuck> {
            Ok(Vec::new())
        }

        fn leadership(&mut self, leading: bool, term: u64) {
            self.0.push((leading, term));
        }

        fn snapshot(&self) -> Snapshot {
            Box::new(|_: &mut dyn io::Write| Ok(()))
        }

        fn restore(&mut self, _from: &mut dyn Read) -> io::Result<()> {
            Ok(())
        }
    }

    #[test]
    fn an_entry_of_a_later_leader_ends_leadership() {
        let (mut leading, mut told) = (Leading::default(), Told::default());
        leading.reach(4, false, &mut told);
        leading.reach(5, true, &mut told);
        // Another has votes by now; what is of the own term is carried out as its leader still.
        leading.reach(5, false, &mut told);
        assert!(leading.is_leading());
        leading.reach(6, false, &mut told);
        assert!(!leading.is_leading());
        leading.follow(&mut told);
        assert_eq!(told.0, [(true, 5), (false, 5)]);
    }
}
