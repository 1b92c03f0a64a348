// SPDX-License-Identifier: Apache-2.0
// Surveys bytes in memory, and reads them by the resulting plan. The fuzzer uses it too.
#pragma once

#include <sluice/json_document.hpp>

#include "connectors/lib/readers/plan/plan.hpp"
#include "connectors/lib/readers/survey/survey.hpp"
#include "read_all.hpp"

namespace sluice::file_source {

struct Surveying {
  std::string content = {};
  std::string name = "t.csv";
  readers::CsvOptions csv = {.infer_types = true};
  std::string arguments = "{}";

  [[nodiscard]] readers::Options options() const { return {.format = readers::FileFormat::kAuto, .csv = csv}; }

  [[nodiscard]] std::string survey() const {
    const auto bytes = [this](std::uint64_t offset, std::uint64_t limit) { return std::string_view(content).substr(offset, limit); };
    return readers::survey({{.name = name, .shown = name, .size = content.size(), .read = bytes}}, options(), arguments, {});
  }

  // With `in_parts`, the input comes in small chunks, and the reader restarts after each record.
  [[nodiscard]] Reading read(std::string_view plan, bool in_parts) const {
    readers::Options planned = options();
    planned.plan = std::make_shared<const readers::Plan>(plan, planned);
    Reading reading;
    reading.name = name;
    if (in_parts) {
      reading.chunk_bytes = 7;
      reading.batch_records = 1;
      reading.restarts = true;
    }
    reading.read(content, planned);
    return reading;
  }
};

}  // namespace sluice::file_source
