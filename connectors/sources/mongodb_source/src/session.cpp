// SPDX-License-Identifier: Apache-2.0
#include "session.hpp"

#include <fmt/format.h>

#include <charconv>
#include <mutex>
#include <utility>

namespace sluice::mongodb_source {
namespace {

constexpr Duration kCancelledRequestWait{500};

constexpr std::uint32_t kFailedToParse = 9;
constexpr std::uint32_t kUnauthorized = 13;
constexpr std::uint32_t kCursorNotFound = 43;
constexpr std::uint32_t kMaxTimeExpired = 50;
constexpr std::uint32_t kCommandNotFound = 59;
constexpr std::uint32_t kShardNotFound = 70;
constexpr std::uint32_t kCommandNotSupported = 115;
constexpr std::uint32_t kInvalidResumeToken = 260;
constexpr std::uint32_t kChangeStreamFatalError = 280;
constexpr std::uint32_t kChangeStreamHistoryLost = 286;
constexpr std::uint32_t kAtlasError = 8000;
constexpr std::uint32_t kObjectTooLarge = 10334;
constexpr std::uint32_t kUnknownField = 40415;
constexpr std::uint32_t kNotReplicated = 40573;
constexpr std::uint32_t kNoPassthroughToConfigShard = 6273803;

}  // namespace

void throw_server_behind() {
  throw ConnectorError("mongodb.connection", "the server has not reached the source's position yet");
}

// A token's text starts with a type byte and its cluster time, in hexadecimal.
std::int64_t time_of_token(std::string_view token) {
  constexpr std::size_t kTypeDigits = 2;
  constexpr std::size_t kTimeDigits = 16;
  const std::string_view text = BsonValue(token)["_data"].text();
  std::int64_t time = 0;
  if (text.size() >= kTypeDigits + kTimeDigits) std::from_chars(&text[kTypeDigits], &text[kTypeDigits] + kTimeDigits, time, 16);
  return time;
}

void append_cluster_time(const Bson& document, const char* name, std::int64_t time) {
  bson_append_timestamp(document.get(), name, -1, seconds_of(time), static_cast<std::uint32_t>(time));
}

void read_majority_after(const Bson& request, std::int64_t time) {
  const Bson concern(BCON_NEW("level", "majority"));
  append_cluster_time(concern, "afterClusterTime", time);
  bson_append_document(request.get(), "readConcern", -1, concern.get());
}

Bson aggregate_request(const std::string& collection, const std::vector<Bson>& stages, std::int32_t first_batch) {
  const Bson array;
  for (std::size_t i = 0; i < stages.size(); ++i) bson_append_document(array.get(), std::to_string(i).c_str(), -1, stages[i].get());
  Bson request(collection.empty() ? BCON_NEW("aggregate", BCON_INT32(1)) : BCON_NEW("aggregate", BCON_UTF8(collection.c_str())));
  BCON_APPEND(request.get(), "pipeline", BCON_ARRAY(array.get()), "cursor", "{", "batchSize", BCON_INT32(first_batch), "}");
  return request;
}

Bson change_stream_request(const std::string& database, const std::string& collection, const Bson& options, std::vector<Bson> stages,
                           std::int32_t first_batch) {
  if (database.empty()) bson_append_bool(options.get(), "allChangesForCluster", -1, true);
  stages.insert(stages.begin(), BsonValue(options).wrapped("$changeStream"));
  return aggregate_request(collection, stages, first_batch);
}

// A mirror keeps its list of tables through a new `position_name`, so it still reports the collections that were dropped meanwhile.
std::string restart_hint(const Settings& settings, const Context& context) {
  if (settings.sends_tables()) return "To copy every collection again, set `position_name` to a new value.";
  return fmt::format("To start over with a new copy, run `sluice state reset {}`.", context.connector_key());
}

void Session::retire(Session* session) {
  static std::mutex mutex;
  static std::vector<std::unique_ptr<Session>> stalled;
  std::unique_ptr<Session> owned(session);
  const bool is_idle = owned->connection_.is_idle_within(kCancelledRequestWait);
  const std::lock_guard lock(mutex);
  std::erase_if(stalled, [](const std::unique_ptr<Session>& each) { return each->connection_.is_idle_within({}); });
  if (!is_idle) stalled.push_back(std::move(owned));
}

bool Session::begin() {
  mongoc_client_t* const client = connection_.get();
  const std::unique_ptr<mongoc_server_description_t, mongodb::Destroy<mongoc_server_description_destroy>> server(
      mongoc_client_select_server(client, false, mongoc_client_get_read_prefs(client), &error_));
  if (!server) return false;
  const std::unique_ptr<mongoc_session_opt_t, mongodb::Destroy<mongoc_session_opts_destroy>> options(mongoc_session_opts_new());
  mongoc_session_opts_set_causal_consistency(options.get(), false);  // a copy sets its own read concern
  session_.reset(mongoc_client_start_session(client, options.get(), &error_));
  options_ = Bson(BCON_NEW("serverId", BCON_INT64(mongoc_server_description_id(server.get()))));
  return session_ && mongoc_client_session_append(session_.get(), options_.get(), &error_);
}

Bson Session::command(const std::string& database, Bson request) {
  request_ = std::move(request);
  const bool succeeded = connection_.run([this, database] {
    if (!session_ && !begin()) return false;
    bson_t reply;
    const bool ok = mongoc_client_command_with_opts(connection_.get(), database.c_str(), request_.get(),
                                                    mongoc_client_get_read_prefs(connection_.get()), options_.get(), &reply, &error_);
    reply_ = Bson(bson_copy(&reply));
    bson_destroy(&reply);
    return ok;
  });
  if (!succeeded) throw_error();
  reply_time_ = BsonValue(reply_)["operationTime"].number();
  return std::move(reply_);
}

std::int64_t Session::time() {
  command("admin", Bson(BCON_NEW("ping", BCON_INT32(1))));
  return reply_time_;
}

bool Session::is_router() {
  return BsonValue(command("admin", Bson(BCON_NEW("hello", BCON_INT32(1)))))["msg"].text() == "isdbgrid";
}

Duration Session::request_limit() const {
  const std::int32_t timeout_ms = mongoc_uri_get_option_as_int32(mongoc_client_get_uri(connection_.get()), MONGOC_URI_SOCKETTIMEOUTMS, 0);
  return Duration((timeout_ms > 1 ? timeout_ms : MONGOC_DEFAULT_SOCKETTIMEOUTMS) / 2);
}

void Session::list(const std::string& database, const std::string& name, const std::function<void(const BsonValue&)>& visit) {
  const Bson wanted(name.empty() ? bson_new() : BCON_NEW("name", BCON_UTF8(name.c_str())));
  const auto request = [&](bool only_names) {
    return Bson(BCON_NEW("listCollections", BCON_INT32(1), "filter", BCON_DOCUMENT(wanted.get()), "nameOnly", BCON_BOOL(only_names),
                         "authorizedCollections", BCON_BOOL(only_names)));
  };
  Cursor cursor = [&] {
    try {
      return Cursor(*this, database, request(false));
    } catch (const Unauthorized&) {
      return Cursor(*this, database, request(true));  // the user may read only single collections
    }
  }();
  while (!cursor.has_ended()) {
    for (const BsonValue& entry : cursor.next()) visit(entry);
  }
}

void Session::throw_error() const {
  if (error_.domain == MONGOC_ERROR_STREAM && BsonValue(request_)["getMore"].exists()) {
    throw ConnectorError("mongodb.connection", error_.message,
                         {.hint = "If this repeats, the server may need longer to find a batch that passes the filters. Raise "
                                  "socketTimeoutMS in the connection string."});
  }
  const std::string text = fmt::format("{} (error {})", std::string(error_.message), error_.code);
  switch (error_.domain == MONGOC_ERROR_SERVER ? error_.code : 0) {
    case kCursorNotFound:
      throw CursorExpired("mongodb.server", text);
    case kMaxTimeExpired:
      throw TimeLimitExceeded("mongodb.server", text);
    case kUnauthorized:
      throw Unauthorized("mongodb.server", text,
                         {.hint = "Log in as a user with the role read on the database, or readAnyDatabase to read all databases."});
    case kFailedToParse:
    case kCommandNotFound:
    case kShardNotFound:
    case kCommandNotSupported:
    case kAtlasError:
    case kUnknownField:
    case kNoPassthroughToConfigShard:
      throw Refused("mongodb.server", text);
    case kNotReplicated:
      throw ConnectorError("mongodb.server", "the server is standalone, but change streams need a replica set",
                           {.hint = "Start mongod with --replSet rs0, and run rs.initiate() once. One member is enough."});
    case kChangeStreamHistoryLost:
      throw HistoryLost("mongodb.position_lost", "the oplog no longer has the changes after the stored position: " + text,
                        {.hint = "Enlarge the oplog. " + restart_hint_});
    case kInvalidResumeToken:
    case kChangeStreamFatalError:
      throw FatalError(
          "mongodb.position_lost", "the change stream cannot continue from the stored position: " + text,
          {.hint = "If you changed the server or the filters, change them back. A pipeline must keep each event's _id. " + restart_hint_});
    case kObjectTooLarge:
      throw FatalError(
          "mongodb.event_too_large", "a change event exceeds MongoDB's limit of 16 MiB: " + text,
          {.hint = "Remove large fields with an $unset stage in `pipeline`, or turn pre-images off. The position has not moved."});
    default:
      mongodb::throw_error(error_);
  }
}

std::pair<std::string, std::string> Cursor::database_and_collection() const {
  const std::string name(field("ns").text());
  return {name.substr(0, name.find('.')), name.substr(name.find('.') + 1)};
}

std::vector<BsonValue> Cursor::next(Duration wait, std::int32_t documents_max) {
  if (std::exchange(is_first_, false)) return field("firstBatch").members();
  const auto [database, collection] = database_and_collection();
  Bson request(BCON_NEW("getMore", BCON_INT64(id()), "collection", BCON_UTF8(collection.c_str()), "batchSize", BCON_INT32(documents_max)));
  if (wait > Duration(0)) bson_append_int64(request.get(), "maxTimeMS", -1, wait.count());
  reply_ = session_.command(database, std::move(request));
  return field("nextBatch").members();
}

std::string Cursor::resume_token() const {
  const BsonValue token = field("postBatchResumeToken");
  if (!token["_data"].exists())
    throw ConnectorError("mongodb.server", "the server sent no resume token", {.hint = "Use MongoDB 5.0 or later."});
  return std::string(token.bytes());
}

void Cursor::kill() {
  const auto [database, collection] = database_and_collection();
  session_.command(database, Bson(BCON_NEW("killCursors", BCON_UTF8(collection.c_str()), "cursors", "[", BCON_INT64(id()), "]")));
}

}  // namespace sluice::mongodb_source
