// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "runtime/transform/events/step_events.hpp"

namespace sluice::transform {

// Wraps a parser of the payload or of `message`, and returns any other step as it is. With `event.extend_parsed`, the result keeps the rest
// of the event, and the record gets the line's time. The step refers to `events`.
[[nodiscard]] StepPtr adapt_line_parser(StepPtr step, Options& options, StepEvents& events);

}  // namespace sluice::transform
