//! Runs work only while this broker is the controller.

use super::{Handle, Keeper};

/// Why [`Handle::while_controller`] has returned.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TermEnd {
    /// This broker has stopped being the controller. It may be elected again.
    Deposed,
    /// The work has ended, or the metadata group has closed.
    Finished,
}

impl Handle {
    /// Waits until this broker is the controller, and runs `work` for that one term. The end of the term drops `work`.
    pub async fn while_controller(&self, work: impl Future<Output = ()>) -> TermEnd {
        let (this, mut controllers) = (Some(self.this_broker()), self.controllers());
        if controllers.wait_for(|id| *id == this).await.is_err() {
            return TermEnd::Finished;
        }
        let deposed = async { controllers.wait_for(|id| *id != this).await.is_ok() };
        let has_elections = matches!(self.0.keeper, Keeper::Group { .. });
        tokio::select! {
            () = work => TermEnd::Finished,
            is_open = deposed, if has_elections => match is_open {
                true => TermEnd::Deposed,
                false => TermEnd::Finished,
            },
        }
    }

    pub fn is_controller(&self) -> bool {
        self.controller() == Some(self.this_broker())
    }
}
