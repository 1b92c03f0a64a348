// SPDX-License-Identifier: Apache-2.0
#include "shared_types.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <sluice/outcome.hpp>

#include "key_template.hpp"

namespace sluice::s3 {
namespace {

constexpr const char* kTypeConflict = "parquet.type_conflict";

// Such as {"price":["double","integer"]}.
std::string encode_types(const parquet::ColumnTypes& types) {
  std::string out = "{";
  for (const auto& [path, names] : types) {
    if (out.size() > 1) out += ',';
    append_json_string(path, out);
    out += ":[";
    for (const std::string& name : names) {
      if (out.back() != '[') out += ',';
      append_json_string(name, out);
    }
    out += ']';
  }
  return out + "}\n";
}

parquet::ColumnTypes decode_types(std::string_view json, const std::string& key) {
  parquet::ColumnTypes types;
  JsonDocument document;
  try {
    for (const JsonValue column : document.parse(json)) {
      for (const JsonValue name : column) types[std::string(column.key())].emplace(name.text());
    }
  } catch (const RecordError&) {
    throw FatalError("s3.corrupt_state", "the state object " + key + " is corrupt", {.hint = "delete it; the sink writes it again"});
  }
  return types;
}

// A reader that joins the files loses nothing when it widens small integers.
bool have_conflict(const std::set<std::string>& names) {
  const bool is_widened = names.contains("integer") && (names.contains("int64") || names.contains("double"));
  return names.size() > (is_widened ? 2U : 1U);
}

}  // namespace

SharedTypes::SharedTypes(const SinkSettings& settings, ObjectStore& store, Context& context, const Assignment& part)
    : store_(store),
      context_(context),
      topic_(fmt::format("{}/{}", part.stream(), part.topic())),
      key_(fmt::format("{}{}/{:.128}-{:.16}.types.json", settings.state_directory(), key_segment(context.connector_key()),
                       key_segment(part.topic()), aws::sha256_hex(topic_))) {}

bool SharedTypes::exchange(const parquet::ColumnTypes& own) {
  if (own.empty()) return false;
  parquet::ColumnTypes all = decode_types(store_.get(key_).value_or("{}"), key_);
  bool has_added = false;
  std::vector<std::string> conflicts;
  for (const auto& [path, names] : own) {
    std::set<std::string>& known = all[path];
    for (const std::string& name : names) has_added = known.insert(name).second || has_added;
    if (have_conflict(known)) conflicts.push_back(fmt::format("{:.200} ({})", path, fmt::join(known, ", ")));
  }
  if (has_added) store_.put(key_, encode_types(all));
  if (!conflicts.empty()) {
    context_.set_condition(
        {.code = kTypeConflict,
         .subject = topic_,
         .text =
             fmt::format("the files of {} have conflicting inferred types, so a query across them can round or convert values: {:.1000}",
                         topic_, fmt::format("{}", fmt::join(conflicts, ", "))),
         .hint = "Declare these columns in parquet.columns, which clears this warning. Each existing file is exact: cast its columns when "
                 "you read it, or write the records again to a new directory."});
  }
  return has_added;
}

}  // namespace sluice::s3
