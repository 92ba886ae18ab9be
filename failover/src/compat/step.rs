//! The released interface to the election engine, which cannot express surveys.

use std::collections::VecDeque;

use crate::engine::{Command, Controller, EngineInput, Event, RequestId, Step, Survey, Time};
use crate::types::NameNodeId;

/// The request with which an assumed standby agrees to take over at a shutdown.
const ASSUMED_CEDE: RequestId = RequestId(u64::MAX);

impl Controller {
    /// Handles an event at the time `now` and returns the resulting commands.
    ///
    /// The daemon checks the JournalNodes, ZooKeeper and the other NameNodes before a takeover or a
    /// step-down. This method assumes that all of them are healthy.
    pub fn step(&mut self, now: Time, event: Event) -> Step {
        let mut step = Step::default();
        let mut inputs = VecDeque::from([EngineInput::Event(event)]);
        while let Some(input) = inputs.pop_front() {
            let output = self.handle(now, input);
            step.commands.extend(output.step.commands);
            step.reasons.extend(output.step.reasons);
            if output.takeover_request.is_some() {
                let cede = Event::CedeActive {
                    request: ASSUMED_CEDE,
                    period_ms: 1,
                    caller: String::new(),
                };
                inputs.push_back(EngineInput::Event(cede));
            }
            for (call, _) in output.surveys {
                // With a placeholder standby, a shutdown fails over even if no peer is configured.
                let survey = Survey::healthy(NameNodeId::new("", ""));
                inputs.push_back(EngineInput::Surveyed(call, survey));
            }
        }
        step.commands.retain(|command| !matches!(command, Command::Reply(ASSUMED_CEDE, _)));
        step
    }
}
