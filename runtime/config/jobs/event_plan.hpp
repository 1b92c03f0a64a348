// SPDX-License-Identifier: Apache-2.0
// Derives the setting `event` of a job's connectors. docs/reference/events.md describes the result.
#pragma once

#include <vector>

#include "runtime/config/jobs/expansion.hpp"
#include "runtime/config/jobs/planner.hpp"

namespace sluice::config {

// Whether the host gives the sink events. `kind` is what the sink takes from this source.
[[nodiscard]] bool gets_events(const JobMember& source, const JobMember& sink, RecordKind kind);

// Completes the files of `plan`. `kinds` has what each sink takes.
void plan_events(const JobMember& source, const std::vector<JobMember>& sinks, const std::vector<RecordKind>& kinds, PlannedJob& plan);

// Each part has one source and the same sinks. A sink whose rule differs among them gets a rule for each source's topic.
void unify_event_rules(std::vector<ExpandedJob>& parts);

// Whether a list of steps has a parser of the whole payload.
[[nodiscard]] bool parses_payload(const boost::json::value& steps);
// Whether an offer's parser gives way to the user's own steps, as it does from edition 4.
[[nodiscard]] bool is_parser_replaced(const JobOffer& offer, const JobMember& source, const JobMember& sink);

}  // namespace sluice::config
