// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/readers/multiline.hpp"

#include <re2/re2.h>

namespace sluice::readers {

void MultilineConfig::bind(Binding<MultilineConfig>& b) {
  b.optional("start_pattern", &MultilineConfig::start_pattern, "", {.min = 0, .max = 4096},
             "Regular expression (RE2). A matching line starts a record; other lines join the previous record.");
  b.optional("continue_pattern", &MultilineConfig::continue_pattern, "", {.min = 0, .max = 4096},
             "Alternative to start_pattern. A matching line joins the previous record.");
  b.optional("timeout", &MultilineConfig::timeout, std::chrono::seconds(5), {Duration(1), std::chrono::hours(24)},
             "The last record is delivered once the file has been unmodified for this long.");
  b.optional("max_lines", &MultilineConfig::max_lines, 1000, {1, 1'000'000},
             "Maximum lines per record. Further lines start a new record, with a warning.");
  b.optional("unwrap_containers", &MultilineConfig::unwrap_containers, false,
             "Apply the patterns to the messages of a detected container log, instead of its whole lines. On by default in edition 4.");
}

MultilineRule::MultilineRule(const MultilineConfig& config)
    : match_continues_(!config.continue_pattern.empty()),
      unwraps_containers_(config.unwrap_containers),
      max_lines_(config.max_lines),
      timeout_(config.timeout) {
  const char* pointer = match_continues_ ? "/multiline/continue_pattern" : "/multiline/start_pattern";
  if (match_continues_ && !config.start_pattern.empty()) {
    throw ConfigError(pointer, "start_pattern and continue_pattern are both set", "Remove one of them.");
  }
  const std::string& text = match_continues_ ? config.continue_pattern : config.start_pattern;
  if (text.empty()) return;
  pattern_ = std::make_shared<re2::RE2>(text, re2::RE2::Quiet);
  if (!pattern_->ok()) {
    throw ConfigError(pointer, "invalid regular expression: " + pattern_->error(),
                      "Use RE2 syntax, which has no lookaround or backreferences.");
  }
}

bool MultilineRule::continues(std::string_view line) const {
  return re2::RE2::PartialMatch({line.data(), line.size()}, *pattern_) == match_continues_;
}

}  // namespace sluice::readers
