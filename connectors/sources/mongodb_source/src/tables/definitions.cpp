// SPDX-License-Identifier: Apache-2.0
#include "definitions.hpp"

#include <fmt/format.h>

#include <map>
#include <vector>

#include <sluice/base64.hpp>
#include <sluice/json_writer.hpp>

#include "connectors/lib/mongodb/definitions.hpp"
#include "session.hpp"
#include "table_settings.hpp"

namespace sluice::mongodb_source {
namespace {

// A response ends after the entry that reaches this size.
constexpr std::size_t kDefinitionPageBytes = 256 << 10;

void append_item(const Bson& array, std::size_t index, const BsonValue& value) {
  bson_append_value(array.get(), std::to_string(index).c_str(), -1, &value.raw());
}

class DefinitionReader {
 public:
  DefinitionReader(const Settings& settings, const Context& context) : settings_(settings), session_(new Session(settings, context)) {}

  // `from` is the name of the first entry, and `resume_token` continues the ids of that capped collection.
  [[nodiscard]] std::string read(const std::string& from, std::string resume_token);

 private:
  [[nodiscard]] std::map<std::string, Bson> list(bool is_first_page);
  void add_indexes(const std::string& name, const Bson& entry, bool reports);
  // Returns the token of the next page, which is empty after the last.
  [[nodiscard]] std::string add_order(const std::string& name, const Bson& entry, const std::string& resume_token);

  const Settings& settings_;
  const std::string database_ = mirrored_database(settings_);
  std::unique_ptr<Session, mongodb::Destroy<Session::retire>> session_;
  std::vector<std::string> left_out_;
};

std::map<std::string, Bson> DefinitionReader::list(bool is_first_page) {
  std::map<std::string, Bson> entries;
  std::vector<std::string> unsupported;
  session_->list(database_, settings_.collection, [&](const BsonValue& entry) {
    const std::string name(entry["name"].text());
    if (name == "system.js" && settings_.tables.empty()) unsupported.emplace_back("the stored functions in system.js");
    if (!selects_collection(settings_, name)) return;
    const bool is_view = entry["type"].text() == "view";
    if (!entry["options"].exists()) {
      unsupported.push_back(
          fmt::format("{} {}, because the source's user may not list options", is_view ? "the view" : "any options of", name));
      if (is_view) return;
    }
    const std::string_view bytes = entry.bytes();
    entries.emplace(name, Bson(bson_new_from_data(reinterpret_cast<const std::uint8_t*>(bytes.data()), bytes.size())));
  });
  if (!is_first_page) return entries;
  left_out_ = std::move(unsupported);
  if (session_->is_router()) left_out_.emplace_back("any shard keys");
  if (settings_.raw_bson) return entries;
  left_out_ = {"any options, indexes and views, because the documents are stored in the field doc"};
  return {};
}

void DefinitionReader::add_indexes(const std::string& name, const Bson& entry, bool reports) {
  try {
    const Bson indexes;
    std::size_t count = 0;
    for (Cursor cursor(*session_, database_, Bson(BCON_NEW("listIndexes", BCON_UTF8(name.c_str())))); !cursor.has_ended();) {
      for (const BsonValue& index : cursor.next()) append_item(indexes, count++, index);
    }
    bson_append_array(entry.get(), "indexes", -1, indexes.get());
  } catch (const Unauthorized&) {
    if (reports) left_out_.push_back(fmt::format("any indexes of {}, because the source's user may not list them", name));
  }
}

// A scan in natural order has no other way to continue than the token of MongoDB's initial sync.
std::string DefinitionReader::add_order(const std::string& name, const Bson& entry, const std::string& resume_token) {
  constexpr std::int32_t kPageIds = 20'000;
  const Bson ids;
  std::string next;
  const auto read_page = [&](std::int32_t limit) {
    Bson request(BCON_NEW("find", BCON_UTF8(name.c_str()), "projection", "{", "_id", BCON_INT32(1), "}", "hint", "{", "$natural",
                          BCON_INT32(1), "}", "batchSize", BCON_INT32(limit), "singleBatch", BCON_BOOL(true), "$_requestResumeToken",
                          BCON_BOOL(true)));
    if (!resume_token.empty()) bson_append_value(request.get(), "$_resumeAfter", -1, &BsonValue(resume_token).raw());
    return session_->command(database_, std::move(request));
  };
  try {
    Bson reply = read_page(kPageIds);
    const auto page = [&] { return BsonValue(reply)["cursor"]["firstBatch"]; };
    if (const std::size_t bytes = page().bytes().size(); bytes > 2 * kDefinitionPageBytes)
      reply = read_page(static_cast<std::int32_t>(1 + (page().members().size() * kDefinitionPageBytes / bytes)));
    std::size_t count = 0;
    page().for_each_member([&](const BsonValue& document) { append_item(ids, count++, document["_id"]); });
    const BsonValue token = BsonValue(reply)["cursor"]["postBatchResumeToken"];
    if (count > 0 && token["$recordId"].raw().value_type != BSON_TYPE_NULL) next = token.bytes();
  } catch (const ConnectorError& error) {
    // The server has no such tokens, or the cap has removed the token's document. The sink notices the missing ids.
    if (error.outcome().code != "mongodb.server") throw;
  }
  BCON_APPEND(entry.get(), "order", "{", "ids", BCON_ARRAY(ids.get()), "is_first", BCON_BOOL(resume_token.empty()), "is_last",
              BCON_BOOL(next.empty()), "}");
  return next;
}

std::string DefinitionReader::read(const std::string& from, std::string resume_token) {
  std::string response;
  JsonWriter json(response, JsonWriter::Text::kUnchecked);
  json.begin_object().key("database").string(database_).key("entries").begin_array();
  const std::map<std::string, Bson> entries = list(/*is_first_page=*/from.empty());
  auto next = entries.lower_bound(from);
  if (next == entries.end() || next->first != from) resume_token.clear();
  for (; next != entries.end() && response.size() < kDefinitionPageBytes; ++next) {
    const auto& [name, entry] = *next;
    if (BsonValue(entry)["type"].text() != "view") add_indexes(name, entry, /*reports=*/resume_token.empty());
    if (BsonValue(entry)["options"]["capped"].exists()) resume_token = add_order(name, entry, resume_token);
    json.string(base64_encode(BsonValue(entry).bytes()));
    if (!resume_token.empty()) break;
  }
  json.end_array().key("left_out").strings(left_out_);
  if (next != entries.end())
    json.key("cursor").begin_object().key("from").string(next->first).key("token").string(base64_encode(resume_token)).end_object();
  json.end_object();
  return response;
}

}  // namespace

std::string creation_options(const BsonValue& entry) {
  if (!entry["options"].exists()) return "";
  const Bson options;
  for (const char* name : mongodb::kCreationOptions) {
    if (const BsonValue value = entry["options"][name]; value.exists()) bson_append_value(options.get(), name, -1, &value.raw());
  }
  return extended_json(BsonValue(options), JsonFormat::kRelaxed, Commas::kBare);
}

std::string read_definitions(const Settings& settings, const Context& context, const ActionRequest& request) {
  JsonDocument arguments;
  const JsonValue cursor = arguments.parse(request.arguments)["cursor"];
  return DefinitionReader(settings, context).read(std::string(cursor["from"].text()), base64_decode(cursor["token"].text()).value_or(""));
}

}  // namespace sluice::mongodb_source
