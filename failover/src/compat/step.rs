//! The released interface to the election engine, which cannot express surveys.

use std::collections::VecDeque;

use crate::engine::{Controller, EngineInput, Event, Step, Survey, Time};
use crate::types::NameNodeId;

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
            for (call, _) in output.surveys {
                // With a placeholder standby, a shutdown hands over even if no peer is configured.
                let survey = Survey::healthy(NameNodeId::new("", ""));
                inputs.push_back(EngineInput::Surveyed(call, survey));
            }
        }
        step
    }
}
