// SPDX-License-Identifier: Apache-2.0
#include "definitions.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <chrono>
#include <set>

#include <sluice/base64.hpp>
#include <sluice/json_writer.hpp>
#include <sluice/topic_name.hpp>

#include "bson_record.hpp"
#include "collection_target.hpp"
#include "collections.hpp"
#include "connectors/lib/mongodb/definitions.hpp"

namespace sluice::mongodb_sink {
namespace {

// collMod sets these. They follow the rows, because a document can be older than its validator.
constexpr std::array kLaterOptions{"validator", "validationLevel", "validationAction", "changeStreamPreAndPostImages",
                                   "expireAfterSeconds"};
constexpr std::array kCapOptions{"capped", "size", "max"};
// Options of old servers, which have no effect or are refused today.
constexpr std::array<std::string_view, 4> kObsoleteOptions{"autoIndexId", "flags", "temp", "recordPreImages"};

// Copies those of the fields that `from` has and `to` lacks.
void add_fields(Document& to, const Document& from, std::span<const char* const> names) {
  for (const char* name : names) {
    if (bson_iter_t field; !bson_has_field(to.get(), name) && bson_iter_init_find(&field, from.get(), name))
      bson_append_iter(to.get(), nullptr, 0, &field);
  }
}

Document command_with(const char* command, const std::string& collection, const Document& fields) {
  Document request = single(command, collection);
  bson_concat(request.get(), fields.get());
  return request;
}

// The names of the wanted options that `stored` lacks or has with another value, and of a collation that only `stored` has.
std::vector<std::string> differing_options(const Document& wanted, const Document& stored) {
  std::vector<std::string> names;
  const auto text_of = [](const Document& options, const char* name) {
    Document field;
    add_fields(field, options, std::array{name});
    const std::unique_ptr<char, mongodb::Destroy<bson_free>> text(bson_as_relaxed_extended_json(field.get(), nullptr));
    return std::string(text ? text.get() : "");
  };
  bson_iter_t option;
  for (bson_iter_init(&option, wanted.get()); bson_iter_next(&option);) {
    const char* const name = bson_iter_key(&option);
    if (std::ranges::count(kObsoleteOptions, name) == 0 && text_of(wanted, name) != text_of(stored, name)) names.emplace_back(name);
  }
  if (stored.child("collation") && !wanted.child("collation")) names.emplace_back("collation");
  return names;
}

// listIndexes omits a simple collation, but a new index inherits the collection's.
Document index_request(const Document& listed) {
  Document index;
  bson_copy_to_excluding_noinit(listed.get(), index.get(), "v", "ns", nullptr);
  if (!listed.child("collation")) index.add("collation", single("locale", "simple"));
  return index;
}

class DefinitionWriter {
 public:
  DefinitionWriter(const Settings& settings, const Context& context, std::string_view source_database)
      : settings_(settings), source_database_(source_database), database_(settings, context), target_(settings, context) {}

  void apply(const Document& entry);
  [[nodiscard]] const std::vector<std::string>& left_out() const { return left_out_; }

 private:
  // The state of one entry.
  struct Collection {
    const Document& entry;
    std::string name;
    Document wanted;      // the source's options
    std::string refusal;  // why an option was not applied
  };

  [[nodiscard]] std::string name_of(const std::string& source);
  // Returns why the server has refused the command, or nothing. Throws if the failure may be temporary.
  std::optional<std::string> refusal_of(Document request, const char* database = nullptr);
  // Nothing if the collection is missing, or if the user may not list it.
  [[nodiscard]] std::optional<Document> listed(const std::string& name);
  [[nodiscard]] std::int64_t count(const std::string& name);

  [[nodiscard]] bool begin_rebuild(Collection& collection, std::span<const char* const> added_options);
  [[nodiscard]] bool fill_rebuild(Collection& collection, const Document& stages);
  void end_rebuild(Collection& collection);

  void add_cap(Collection& collection, const Document& order);
  void add_later_options(Collection& collection, const Document& stored);
  void add_indexes(const Collection& collection);
  void add_view(const Collection& view);

  const Settings& settings_;
  const std::string source_database_;
  Database database_;
  CollectionTarget target_;
  std::vector<std::string> left_out_;
};

std::string DefinitionWriter::name_of(const std::string& source) {
  const std::string topic = to_topic_name(source_database_ + '.' + source);
  return target_.name_of({.stream = "copy", .topic = topic, .database = source_database_, .table = source});
}

std::optional<std::string> DefinitionWriter::refusal_of(Document request, const char* database) {
  // A shutdown, an election, a lost connection between servers, a killed operation or a full disk.
  constexpr auto kTemporary =
      std::to_array<std::int64_t>({6, 7, 50, 89, 91, 133, 134, 189, 262, 276, 9001, 10107, 11600, 11601, 11602, 13435, 13436, 14031});
  const Document reply = database_.client().try_command(std::move(request), database);
  const std::int64_t code = reply.integer("code").value_or(0);
  if (code == 0) return std::nullopt;
  // That message repeats the whole command.
  if (code == kUnauthorized) return "the destination's user lacks the privilege";
  std::string text = fmt::format("{} (error {})", reply.text("errmsg"), code);
  if (std::ranges::count(kTemporary, code) > 0) throw ConnectorError("mongodb.server", text, {.hint = "Run the same command again."});
  constexpr std::string_view kCause = ":: caused by :: ";
  if (const std::size_t cause = text.rfind(kCause); cause != std::string::npos) text.erase(0, cause + kCause.size());
  return text;
}

std::optional<Document> DefinitionWriter::listed(const std::string& name) {
  return database_.run(list_request(name, /*with_options=*/true), {kUnauthorized}).child("cursor.firstBatch.0");
}

std::int64_t DefinitionWriter::count(const std::string& name) {
  Document request = single("aggregate", name);
  BCON_APPEND(request.get(), "pipeline", "[", "{", "$count", "n", "}", "]", "cursor", "{", "}");
  return database_.run(std::move(request)).integer("cursor.firstBatch.0.n").value_or(0);
}

// A rebuild fills a staging collection that has more options, and renames it over the collection.
bool DefinitionWriter::begin_rebuild(Collection& collection, std::span<const char* const> added_options) {
  const std::string staging = target_.staging_name(collection.name);
  if (database_.has(staging)) database_.drop(staging);
  const std::optional<Document> stored = listed(collection.name);
  const Document statistics = database_.client().try_command(single("collStats", collection.name));
  std::optional<Document> indexes = statistics.child("indexSizes");
  if (!stored || !indexes) return false;
  std::set<std::string> rebuilt{"_id_"};
  for (const Document& index : collection.entry.children("indexes")) rebuilt.insert(index.text("name"));
  bool loses_something = statistics.integer("sharded") == 1;
  bson_iter_t index;
  for (bson_iter_init(&index, indexes->get()); bson_iter_next(&index);) loses_something |= !rebuilt.contains(bson_iter_key(&index));
  if (loses_something) {
    if (collection.refusal.empty()) collection.refusal = "the destination's collection is sharded, or has indexes of its own";
    return false;
  }
  Document options = stored->child("options").value_or(Document());
  add_fields(options, collection.wanted, added_options);
  const std::optional<std::string> refusal = refusal_of(command_with("create", staging, options));
  if (refusal) collection.refusal = *refusal;
  return !refusal;
}

// Appends the documents that these stages select from the collection. A failure ends the rebuild.
bool DefinitionWriter::fill_rebuild(Collection& collection, const Document& stages) {
  const std::string staging = target_.staging_name(collection.name);
  Document pipeline(bson_copy(stages.get()));
  pipeline.add(std::to_string(bson_count_keys(stages.get())),
               Document(BCON_NEW("$merge", "{", "into", BCON_UTF8(staging.c_str()), "whenMatched", "fail", "}")));
  Document request = single("aggregate", collection.name);
  BCON_APPEND(request.get(), "pipeline", BCON_ARRAY(pipeline.get()), "cursor", "{", "}");
  const std::optional<std::string> refusal = refusal_of(std::move(request));
  if (!refusal) return true;
  if (collection.refusal.empty()) collection.refusal = *refusal;
  database_.drop(staging);
  return false;
}

void DefinitionWriter::end_rebuild(Collection& collection) {
  const std::string staging = target_.staging_name(collection.name);
  Document request = single("renameCollection", settings_.database + '.' + staging);
  request.add("to", settings_.database + '.' + collection.name);
  bson_append_bool(request.get(), "dropTarget", -1, true);
  if (const auto refusal = refusal_of(std::move(request), "admin")) {
    collection.refusal = *refusal;
    database_.drop(staging);
  }
}

// The rows have arrived in the order of `_id`, but a cap removes documents in the order of their insertion.
void DefinitionWriter::add_cap(Collection& collection, const Document& order) {
  const std::string staging = target_.staging_name(collection.name);
  bool is_in_order = order.integer("is_first") == 1 ? begin_rebuild(collection, kCapOptions) : database_.has(staging);
  if (is_in_order) {
    Document ids;
    add_fields(ids, order, std::array{"ids"});
    const char* const name = collection.name.c_str();
    // clang-format off
    is_in_order = fill_rebuild(collection, Document(BCON_NEW(
        "0", "{", "$limit", BCON_INT32(1), "}",
        "1", "{", "$replaceWith", "{", "$literal", BCON_DOCUMENT(ids.get()), "}", "}",
        "2", "{", "$unwind", "$ids", "}",
        "3", "{", "$lookup", "{", "from", BCON_UTF8(name), "localField", "ids", "foreignField", "_id", "as", "found", "}", "}",
        "4", "{", "$unwind", "$found", "}",
        "5", "{", "$replaceWith", "$found", "}")));
    // clang-format on
  }
  if (order.integer("is_last") != 1) return;
  if (is_in_order && count(staging) == count(collection.name)) return end_rebuild(collection);
  if (begin_rebuild(collection, kCapOptions) && fill_rebuild(collection, {})) end_rebuild(collection);
  left_out_.push_back(fmt::format("the insertion order of {}, because {}", collection.name,
                                  collection.refusal.empty() ? "the source has changed, or cannot list its order" : collection.refusal));
}

void DefinitionWriter::add_later_options(Collection& collection, const Document& stored) {
  Document missing;
  for (const char* name : kLaterOptions) {
    // The level and the action belong to the validator.
    const bool is_taken = bson_has_field(stored.get(), std::string_view(name).starts_with("validat") ? "validator" : name);
    if (!is_taken) add_fields(missing, collection.wanted, std::array{name});
  }
  if (bson_count_keys(missing.get()) == 0) return;
  const std::optional<std::string> refusal = refusal_of(command_with("collMod", collection.name, missing));
  if (!refusal) return;
  // The role readWrite allows these options only at a creation. That fails if a document is invalid.
  collection.refusal = "collMod failed: " + *refusal;
  if (begin_rebuild(collection, kLaterOptions) && fill_rebuild(collection, {})) end_rebuild(collection);
}

void DefinitionWriter::add_indexes(const Collection& collection) {
  std::vector<Document> indexes;
  for (const Document& index : collection.entry.children("indexes")) {
    if (index.text("name") != "_id_" && index.integer("clustered") != 1) indexes.push_back(index_request(index));
  }
  const auto build = [&](std::span<const Document> some) {
    Document list;
    for (std::size_t i = 0; i < some.size(); ++i) list.add(std::to_string(i), some[i]);
    Document request = single("createIndexes", collection.name);
    BCON_APPEND(request.get(), "indexes", BCON_ARRAY(list.get()), "ignoreUnknownIndexOptions", BCON_BOOL(true));
    return refusal_of(std::move(request));
  };
  // One command builds all indexes in one scan, or none.
  if (indexes.empty() || (indexes.size() > 1 && !build(indexes))) return;
  for (const Document& index : indexes) {
    if (const auto refusal = build({&index, 1}))
      left_out_.push_back(fmt::format("the index {} of {}, because {}", index.text("name"), collection.name, *refusal));
  }
}

void DefinitionWriter::add_view(const Collection& view) {
  const std::string base = view.wanted.text("viewOn");
  std::optional<std::string> refusal = "the copy renames the collections";
  if (view.name == view.entry.text("name") && name_of(base) == base) {
    const std::optional<Document> stored = listed(view.name);
    if (stored && differing_options(view.wanted, stored->child("options").value_or(Document())).empty()) return;
    refusal = stored ? "the destination has another view or a collection of that name"
                     : refusal_of(command_with("create", view.name, view.wanted));
  }
  if (refusal) left_out_.push_back(fmt::format("the view {}, because {}", view.entry.text("name"), *refusal));
}

void DefinitionWriter::apply(const Document& entry) {
  Collection collection{
      .entry = entry, .name = name_of(entry.text("name")), .wanted = entry.child("options").value_or(Document()), .refusal = ""};
  if (entry.text("type") == "view") return add_view(collection);
  const std::optional<Document> order = entry.child("order");
  const bool is_last = !order || order->integer("is_last") == 1;
  if (!database_.has(collection.name)) {
    if (is_last) left_out_.push_back(fmt::format("the collection {}, because it appeared during the copy", entry.text("name")));
    return;
  }
  if (order) add_cap(collection, *order);
  if (!is_last) return;
  if (const auto stored = listed(collection.name)) add_later_options(collection, stored->child("options").value_or(Document()));
  add_indexes(collection);
  if (!entry.child("options")) return;  // the source has said why
  const std::optional<Document> stored = listed(collection.name);
  const std::vector<std::string> names =
      differing_options(collection.wanted, stored ? stored->child("options").value_or(Document()) : Document());
  if (names.empty()) return;
  if (!stored) collection.refusal = "the destination's user may not list options";
  left_out_.push_back(
      fmt::format("the {} {} of {}, because {}", names.size() == 1 ? "option" : "options", fmt::join(names, ", "), collection.name,
                  collection.refusal.empty() ? "the destination's collection existed with other options, or its server lacks them"
                                             : collection.refusal));
}

}  // namespace

void create_collection(Database& database, const std::string& name, std::string_view definition) {
  const Document wanted = definition.empty() ? Document() : parse_document(definition, "definition of the collection");
  Document request = single("create", name);
  add_fields(request, wanted, mongodb::kCreationOptions);
  if (!definition.empty() && !database.client().try_command(std::move(request)).integer("code")) return;
  request = single("create", name);
  add_fields(request, wanted, std::array{"collation"});
  database.run(std::move(request), {kNamespaceExists});
}

bool has_other_collation(Database& database, const std::string& name, std::string_view definition) {
  const auto stored = database.run(list_request(name, /*with_options=*/true), {kUnauthorized}).child("cursor.firstBatch.0.options");
  return stored &&
         std::ranges::count(differing_options(parse_document(definition, "definition of the collection"), *stored), "collation") > 0;
}

std::string apply_definitions(const Settings& settings, const Context& context, const ActionRequest& request) {
  Settings patient = settings;
  patient.timeout = std::chrono::hours(24);  // for an index build
  JsonDocument arguments;
  const JsonValue relayed = arguments.parse(request.arguments)["sluice_relayed"];
  DefinitionWriter writer(patient, context, relayed["database"].text());
  for (const JsonValue entry : relayed["entries"]) writer.apply(parse_document(base64_decode(entry.text()).value_or(""), "entry"));
  std::string response;
  JsonWriter(response, JsonWriter::Text::kUnchecked).begin_object().key("left_out").strings(writer.left_out()).end_object();
  return response;
}

}  // namespace sluice::mongodb_sink
