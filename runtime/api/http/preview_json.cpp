// SPDX-License-Identifier: Apache-2.0
#include "runtime/api/http/preview_json.hpp"

#include <fmt/format.h>
#include <boost/json.hpp>

#include "runtime/api/http/record_json.hpp"

namespace sluice::http {

// Joins text, because parsing the steps' JSON again would round its numbers.
std::string preview_json(const RecordView& input, std::span<const transform::StepTrace> trace, const pipeline::RecordOutputs& result) {
  const auto quote = [](std::string_view text) { return boost::json::serialize(boost::json::string(text)); };
  std::vector<std::string> steps;
  steps.reserve(trace.size());
  for (const transform::StepTrace& step : trace)
    steps.push_back(fmt::format(R"({{"step":{},"records":[{}]}})", quote(step.step), fmt::join(step.records, ",")));
  std::vector<std::string> outputs;
  outputs.reserve(result.parts.size());
  for (const auto& part : result.parts) outputs.push_back(record_to_json(part.record.view()));
  return fmt::format(R"({{"input":{},"steps":[{}],"outputs":[{}],"filtered":{},"error":{}}})", record_to_json(input), fmt::join(steps, ","),
                     fmt::join(outputs, ","), result.filtered(), result.failure ? quote(result.failure->text) : "null");
}

}  // namespace sluice::http
