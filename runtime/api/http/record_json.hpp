// SPDX-License-Identifier: Apache-2.0
// Records as lines of JSON: what `produce` takes and `consume` gives. docs/reference/http.md, "Records", is the specification.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include <boost/json/fwd.hpp>

#include "core/base/result.hpp"
#include "core/client/types.hpp"
#include "core/entry/record.hpp"

namespace sluice::pipeline {
struct RetryProgress;
struct SourceRetryReport;
}  // namespace sluice::pipeline

namespace sluice::http {

// Sets `<name>` to the text if the bytes are valid UTF-8, else `<name>_base64`; absent bytes are `<name>: null`.
void put_bytes(boost::json::object& into, std::string_view name, const std::optional<Bytes>& bytes);

// The bytes of `<name>` or `<name>_base64`, as put_bytes() sets them; nothing if both are absent or null. Errors: http.bad_request.
[[nodiscard]] Result<std::optional<ByteVector>> take_bytes(const boost::json::object& from, std::string_view name);

// The whole record as one object, without a line break.
[[nodiscard]] std::string record_to_json(PartitionIndex partition, const client::LogRecord& record);
// Without what is the log's to give: as record_from_json() takes it again.
[[nodiscard]] std::string record_to_json(const RecordView& record);

// One row of a list of dead letters. `whole` adds the record.
[[nodiscard]] boost::json::object dead_letter_json(const client::LogRecord& stored, const pipeline::RetryProgress& progress, bool whole);
[[nodiscard]] boost::json::object source_retry_json(const pipeline::SourceRetryReport& report);

struct ProducedRecord {
  Record record;
  std::optional<PartitionIndex> partition;
};

// One line of a produce request. Errors: http.bad_request naming the field; entry.* for a header that no record can hold.
[[nodiscard]] Result<ProducedRecord> record_from_json(std::string_view line);

// Where a record goes: the partition it names, else the one that was asked for, else that of its key, else `turn`, which counts up.
[[nodiscard]] std::uint64_t partition_of(const ProducedRecord& produced, std::optional<std::uint64_t> asked, client::KeyLayout layout,
                                         std::uint32_t turn);

}  // namespace sluice::http
