// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/taps/protocol.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

namespace sluice::taps {

std::optional<std::string> record_key(const std::string& stream, const KeyFields& fields, JsonValue record, Listener& listener) {
  if (fields.empty()) return std::nullopt;
  ObjectText key;
  bool has_all = true;
  bool has_value = false;
  for (const std::vector<std::string>& path : fields) {
    const JsonValue value = field_at(record, path);
    has_all = has_all && value.exists();
    has_value = has_value || !value.is_null();
    key.set(path.size() == 1 ? path.front() : fmt::format("{}", fmt::join(path, ".")), to_json(value));
  }
  if (has_all && has_value) return as_payload(key.text());
  listener.warn_of_records({"tap.key_missing", stream, Severity::kWarning,
                            fmt::format("a record of {} lacks its key fields {}, so it was stored without a key", stream, fields),
                            "set key_fields for this stream; an empty value stores all its records without a key"});
  return std::nullopt;
}

void throw_invalid_message(std::string_view problem) {
  throw ConnectorError("tap.invalid_output", fmt::format("the program wrote {}", problem),
                       {.hint = "check that `command` is a source for this protocol, and report the fault to its authors"});
}

void throw_unsupported_message(std::string_view type, std::string hint) {
  throw FatalError("tap.unsupported_message", fmt::format("the program wrote a message of type `{}`, which may carry data", type),
                   {.hint = std::move(hint)});
}

void throw_foreign_state() {
  throw FatalError("tap.invalid_state", "the stored state was not written by this kind of connector",
                   {.hint = "use a new connector key, or import a valid state with `sluice state import`"});
}

}  // namespace sluice::taps
