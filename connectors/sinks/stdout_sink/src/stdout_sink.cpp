// SPDX-License-Identifier: Apache-2.0
#include "stdout_sink.hpp"

#include <unistd.h>

#include <system_error>

#include <sluice/record_json.hpp>

namespace sluice::stdout_sink {

void StdoutSinkConfig::bind(Binding<StdoutSinkConfig>& b) {
  b.optional("format", &StdoutSinkConfig::format, LineFormat::kNdjson,
             "Output format: `ndjson` prints one JSON object per line, `raw` only the payload.");
  b.choices({LineFormat::kNdjson, LineFormat::kRaw});
  b.optional("record_envelope", &StdoutSinkConfig::record_envelope, true,
             "Wrap each payload of `ndjson` in an object with the record's id, key, headers and position.");
  b.optional("nested_payload", &StdoutSinkConfig::nested_payload, false,
             "In the envelope, write a JSON payload as a nested value instead of an escaped string.");
}

StdoutSink::StdoutSink(Config config, Context& context) : config_(config), context_(context), out_(STDOUT_FILENO, context.stop()) {}

void StdoutSink::write_line(const std::string& line) {
  context_.throw_if_cancelled();
  try {
    if (line_is_torn_ && out_.write("\n") == 0) throw CancelledError();
    line_is_torn_ = true;
    if (out_.write(line) < line.size()) throw CancelledError();
    line_is_torn_ = false;
  } catch (const std::system_error& e) {
    throw ConnectorError("stdout.io", e.what(), {.hint = "check the file or pipe that receives the daemon's standard output"});
  }
}

void StdoutSink::write(const Batch& batch, WriteResult& result) {
  std::string line;
  for (std::uint32_t i = 0; i < batch.size(); ++i) {
    const Record record = batch[i];
    line.clear();
    if (config_.format == LineFormat::kNdjson && !config_.record_envelope) {
      append_event_json(batch, record, line);
    } else if (config_.format == LineFormat::kNdjson) {
      append_record_json(batch, record, config_.nested_payload, line);
    } else {
      line.append(record.payload_or_empty());
    }
    line.push_back('\n');
    write_line(line);
    result.deliver_until(i + 1);
  }
}

}  // namespace sluice::stdout_sink
