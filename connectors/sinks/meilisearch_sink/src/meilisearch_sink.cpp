// SPDX-License-Identifier: Apache-2.0
#include <algorithm>
#include <array>
#include <cctype>
#include <map>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <sluice/change/table_schema.hpp>
#include <sluice/connector/codes.hpp>
#include <sluice/delivery/chunked_sink.hpp>
#include <sluice/delivery/documents.hpp>
#include <sluice/http/api.hpp>
#include <sluice/http/bulk.hpp>
#include <sluice/name_template.hpp>
#include <sluice/plugin.hpp>

namespace sluice::meilisearch_sink {
namespace {

constexpr const char* kOwnKey = "_sluice_id";
constexpr Duration kFirstPause{10};
constexpr Duration kLongestPause{1000};
// The prefixes of the codes with which a document fails its task. Any other failure, such as a full disk, is retried.
constexpr auto kDocumentErrors = std::to_array<std::string_view>(
    {"invalid_document_", "missing_document_id", "invalid_vector", "document_fields_limit_reached", "max_fields_limit_exceeded"});

constexpr Code kCodes[] = {
    {"meilisearch.rejected", CodeKind::kInvalidInput,
     "Meilisearch cannot index the document. The message gives its reason. An ID may have only letters, digits, - and _."},
    {"meilisearch.task", CodeKind::kRetry,
     "An indexing task failed or was cancelled, through no fault of a document. The sink sends them again."},
};

std::string index_characters(std::string_view text) {
  std::string name(text);
  std::ranges::replace_if(name, [](unsigned char c) { return std::isalnum(c) == 0 && c != '-'; }, '_');
  return name;
}

struct Settings : HttpApiSettings {
  std::string index;
  std::string primary_key;
  std::string payload_field;

  static void bind(Binding<Settings>& b) {
    bind_api(b);
    b.optional("index", &Settings::index, "{plain_name}", {.min = 1, .max = 400},
               "Name of the index. It may use {stream}, {topic} and {plain_name}.");
    b.optional("primary_key", &Settings::primary_key, "",
               "Field that identifies a document. Empty uses the key of the index, or else of the source.");
    b.optional("payload_field", &Settings::payload_field, "",
               "Store the whole payload as a string under this name. Empty means that payloads are JSON objects.");
  }
  [[nodiscard]] NameTemplate index_template() const {
    return {"/index", index, {.placeholders = "{stream} or {topic}", .escape = index_characters}};
  }
  void validate() const {  // NOLINT(bugprone-derived-method-shadowing-base-method)
    HttpApiSettings::validate();
    if (const std::string name = index_template().example(); name != index_characters(name))
      throw ConfigError("/index", '"' + index + "\" is not a valid index name", "use letters, digits, - and _");
  }
};

class MeilisearchSink final : public ChunkedSink {
 public:
  using Config = Settings;
  static constexpr Descriptor kDescriptor{
      .id = "meilisearch_sink", .summary = "Indexes JSON records in Meilisearch", .replay_idempotent = true, .bulk = true};

  MeilisearchSink(const Settings& settings, Context& context)
      : ChunkedSink(context, {.max_records = 10'000, .max_bytes = 8 * kMiB}),
        api_(settings, context),
        index_(settings.index_template()),
        has_index_per_topic_(settings.index.find("{topic}") != std::string::npos ||
                             settings.index.find("{plain_name}") != std::string::npos),
        configured_key_(settings.primary_key),
        wraps_payload_(!settings.payload_field.empty()),
        payload_(settings.payload_field, "payload_field") {}

  // Unlike /health, this route needs the API key.
  void open() override {
    check_connectivity(context(), api_.settings().connect.policy(), [this] { api_.get_json("/tasks", {{"limit", "1"}}); });
  }

  void push(const Batch& batch, std::span<const Record> records) override {
    std::string index;
    index_.render({.location = batch.origin_of(records.front())}, index);
    if (!keys_.contains(index)) keys_.emplace(index, choose_key(index, records.front()));
    std::string documents;
    for (const Record& record : records) {
      documents += documents.empty() ? '[' : ',';
      append_document(batch, record, index, documents);
    }
    documents += ']';
    if (task_.index != index || task_.documents != documents) {
      task_ = {};
      const JsonResponse queued(api_.post("/indexes/" + index + "/documents", documents, {{"primaryKey", keys_.at(index)}}), {});
      task_ = {.index = index,
               .documents = std::move(documents),
               .uid = std::string(queued.json()["taskUid"].text()),
               .enqueued_at = std::string(queued.json()["enqueuedAt"].text())};
    }
    await_task();
  }

 private:
  struct Task {
    std::string index, documents, uid, enqueued_at;
  };

  // Meilisearch's own guess fails if several fields end in "id", and merges records if the only one is not unique.
  std::string choose_key(const std::string& index, const Record& first) {
    if (const HttpResult& result = api_.send({.url = "/indexes/" + index}); result.status != 404) {
      const JsonResponse response(result, {});
      std::string stored(response.json()["primaryKey"].text());
      if (!stored.empty() && !configured_key_.empty() && stored != configured_key_) {
        throw ConfigError("/primary_key", "the index " + index + " has the primary key " + stored + ", not " + configured_key_,
                          "remove `primary_key`, or choose another `index`");
      }
      if (!stored.empty()) return stored;
    }
    if (!configured_key_.empty()) return configured_key_;
    const TableSchema* table = schemas_.read(first);
    if (table == nullptr || !has_index_per_topic_) return kOwnKey;
    const std::vector<std::string> key = key_names(table->columns);
    const bool is_valid_id =
        key.size() == 1 && (table->find(key[0])->type.kind == TypeKind::kUuid || fields_.read(first)[key[0]].as_int64());
    return is_valid_id ? key[0] : kOwnKey;
  }

  void append_document(const Batch& batch, const Record& record, const std::string& index, std::string& out) {
    const std::string& key = keys_.at(index);
    const JsonValue row = payload_.read(record);
    const TableSchema* table = schemas_.read(record);
    const std::vector<std::string> names = table != nullptr ? key_names(table->columns) : std::vector<std::string>();
    const std::string origin = table != nullptr ? std::string(batch.origin_of(record).topic) + '/' + table->name : "";
    if (!names.empty() && key != kOwnKey && configured_key_.empty() &&
        (!has_index_per_topic_ || names != std::vector{key} || owners_.try_emplace(index, origin).first->second != origin)) {
      throw ConfigError("/index", "the index " + index + " has the primary key " + key + ", so different rows could replace each other",
                        "set `primary_key` if " + key + " is unique across all rows that you send there, or choose a new `index`");
    }
    const std::string_view hidden = table != nullptr ? header_or_empty(record, "sluice.hidden_key") : "";
    if (!hidden.empty() && (key == hidden || (key == kOwnKey && names.empty())))
      throw RecordError("meilisearch.rejected", "a transform has hidden a field of the key; use the transform hash, or set `primary_key`");
    out += '{';
    if (!row[key].exists()) {
      const JsonValue fields = wraps_payload_ && (key != kOwnKey || !names.empty()) ? fields_.read(record) : row;
      if (fields[key].exists()) {
        append_json_string(key, out);
        fields[key].append_json(out += ':');
      } else if (key == kOwnKey) {
        out += '"' + key + "\":\"" + (names.empty() ? dedup_uuid(batch, record) : row_uuid(origin, fields, names)) + '"';
      } else {
        throw RecordError("meilisearch.rejected", "the record lacks " + key + ", the primary key of the index");
      }
      out += ',';
    }
    for (const JsonValue member : row) {
      append_document_member(member, wraps_payload_ ? nullptr : table, out);
      out += ',';
    }
    out.back() = '}';
  }

  // 202 only means that the task is queued. There is no time limit, because a second request would wait behind the first.
  void await_task() {
    for (Duration pause = kFirstPause;; pause = std::min(2 * pause, kLongestPause)) {
      context().wait_until_ns(time_after_ns(context().monotonic_ns(), pause));
      const HttpResult& result = api_.send({.url = "/tasks/" + url_encode(task_.uid)});
      if (result.status == 404) break;
      const JsonResponse task(result, {});
      if (task.json()["enqueuedAt"].text() != task_.enqueued_at) break;  // a restored server has reused the number
      const std::string_view status = task.json()["status"].text();
      context().wake();  // an isolated sink must show that a long call is alive
      if (status == "enqueued" || status == "processing") continue;
      const Task ended = std::exchange(task_, {});
      if (status == "succeeded") return;
      keys_.erase(ended.index);  // another writer may have created the index
      throw_task_error(ended.uid, task.json());
    }
    throw ConnectorError("meilisearch.task", "Meilisearch no longer has task " + std::exchange(task_, {}).uid);
  }

  [[noreturn]] static void throw_task_error(const std::string& uid, JsonValue task) {
    const std::string code(task["error"]["code"].text());
    const std::string reason =
        code.empty() ? std::string(task["status"].text()) : std::string(task["error"]["message"].text()) + " (" + code + ')';
    if (std::ranges::any_of(kDocumentErrors, [&](std::string_view prefix) { return code.starts_with(prefix); }))
      throw RecordError("meilisearch.rejected", reason);
    throw ConnectorError("meilisearch.task", "task " + uid + " did not succeed: " + reason,
                         {.hint = "check Meilisearch's log and disk, and the permissions of `token`"});
  }

  HttpApi api_;
  NameTemplate index_;
  bool has_index_per_topic_;
  std::string configured_key_;
  bool wraps_payload_;
  PayloadObject payload_;
  PayloadObject fields_{"", "payload_field, and use an index without a key field"};
  TableSchemaReader schemas_;
  std::map<std::string, std::string> keys_;    // the primary key of each index
  std::map<std::string, std::string> owners_;  // the table of each index, because two topics can give one name
  Task task_;                                  // outlives a failed poll, so that the retry does not upload the documents again
};

}  // namespace
}  // namespace sluice::meilisearch_sink

SLUICE_PLUGIN("meilisearch_sink", SLUICE_SDK_VERSION, sluice::meilisearch_sink::MeilisearchSink);
SLUICE_CODES(sluice::meilisearch_sink::kCodes);
