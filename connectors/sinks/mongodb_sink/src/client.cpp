// SPDX-License-Identifier: Apache-2.0
#include "client.hpp"

#include <fmt/format.h>
#include <strings.h>
#include <sys/mman.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <fstream>
#include <mutex>
#include <sstream>

namespace sluice::mongodb_sink {
namespace {

constexpr std::chrono::milliseconds kCancelCheck(50);
constexpr std::int64_t kDuplicateKey = 11000;
// Write errors that a document causes. Others, such as a primary stepping down, arrive in the same list.
// clang-format off
constexpr auto kDocumentErrors = std::to_array<std::int64_t>({
    2, 14, 15,                                                     // BadValue, TypeMismatch, Overflow
    52, 53, 54, 55, 56, 57,                                        // invalid field names and ids
    61, 66, 121,                                                   // ShardKeyNotFound, ImmutableField, DocumentValidationFailure
    28, 40,                                                        // PathNotViable and ConflictingUpdateOperators, from $set
    171, 201, 16746, 16755, 16766, 17261, 17262, 17280, 7246301,   // values that an index cannot hold
    13026, 13027, 13067, 13068, 16804,                             // invalid points for a 2d index
    10334, 17419, 17420,                                           // too large
    kDuplicateKey,
});
// clang-format on

// Files and the daemon's own credentials must not be reachable through the URI.
void check_uri_options(const mongoc_uri_t* uri) {
  for (const char* option : {MONGOC_URI_TLSCAFILE, MONGOC_URI_TLSCERTIFICATEKEYFILE}) {
    if (mongoc_uri_has_option(uri, option)) throw ConfigError("/url", "`url` may not name files", "Use tls.ca_file and tls.cert_file.");
  }
  for (const auto* host = mongoc_uri_get_hosts(uri); host != nullptr; host = host->next) {
    if (host->family == AF_UNIX) throw ConfigError("/url", "Unix sockets are not supported");
  }
  const char* mechanism = mongoc_uri_get_auth_mechanism(uri);
  const auto is_mechanism = [&](const char* name) { return ::strcasecmp(mechanism, name) == 0; };
  if (mechanism != nullptr && std::ranges::none_of(std::array{"SCRAM-SHA-1", "SCRAM-SHA-256", "MONGODB-X509", "PLAIN"}, is_mechanism)) {
    throw ConfigError("/url", "the supported values of authMechanism are SCRAM-SHA-256, SCRAM-SHA-1, MONGODB-X509 and PLAIN");
  }
}

using WriteConcern = std::unique_ptr<mongoc_write_concern_t, Destroy<mongoc_write_concern_destroy>>;

void default_to_durable_writes(mongoc_uri_t* uri) {
  const WriteConcern concern(mongoc_write_concern_copy(mongoc_uri_get_write_concern(uri)));
  if (!mongoc_write_concern_is_acknowledged(concern.get())) throw ConfigError("/url", "w=0 would hide failed writes");
  if (mongoc_write_concern_get_w(concern.get()) == MONGOC_WRITE_CONCERN_W_DEFAULT) {
    mongoc_write_concern_set_w(concern.get(), MONGOC_WRITE_CONCERN_W_MAJORITY);
  }
  if (!mongoc_write_concern_journal_is_set(concern.get())) mongoc_write_concern_set_journal(concern.get(), true);
  mongoc_uri_set_write_concern(uri, concern.get());
}

// The driver reads the certificate and the key from one file.
std::FILE* join_identity(const Tls& tls) {
  std::ostringstream joined;
  for (const std::string& path : {tls.cert_file, tls.key_file}) {
    const std::ifstream file(path);
    if (!(joined << file.rdbuf() << '\n')) throw ConnectorError("mongodb.connection", fmt::format("cannot read {}, or it is empty", path));
  }
  const std::string pem = joined.str();
  const int fd = ::memfd_create("mongodb-identity", MFD_CLOEXEC);
  if (fd >= 0 && ::write(fd, pem.data(), pem.size()) == std::ssize(pem)) {
    if (std::FILE* const file = ::fdopen(fd, "r")) return file;
  }
  if (fd >= 0) ::close(fd);
  throw ConnectorError("mongodb.connection", "cannot create a memory file for tls.cert_file and tls.key_file");
}

}  // namespace

bool is_document_error(std::int64_t code) {
  return std::ranges::count(kDocumentErrors, code) > 0;
}

Uri make_uri(const Settings& settings) {
  static std::once_flag initialized;
  std::call_once(initialized, [] {
    mongoc_log_set_handler(nullptr, nullptr);  // it would print parts of the URI
    mongoc_init();
  });
  Uri uri(mongoc_uri_new(std::string(settings.uri.reveal()).c_str()));
  if (!uri) {
    throw ConfigError("/url", "`url` is not a valid MongoDB connection string",
                      "Use mongodb://USER:PASSWORD@HOST:PORT/?OPTIONS, and percent-encode special characters.");
  }
  check_uri_options(uri.get());
  default_to_durable_writes(uri.get());
  if (!settings.user.empty()) mongoc_uri_set_username(uri.get(), settings.user.c_str());
  if (!settings.password.empty()) mongoc_uri_set_password(uri.get(), std::string(settings.password.reveal()).c_str());
  const Tls& tls = settings.tls;
  if (tls.enabled || !tls.ca_file.empty() || !tls.cert_file.empty()) mongoc_uri_set_option_as_bool(uri.get(), MONGOC_URI_TLS, true);
  if (!tls.ca_file.empty()) mongoc_uri_set_option_as_utf8(uri.get(), MONGOC_URI_TLSCAFILE, tls.ca_file.c_str());
  if (!tls.cert_file.empty()) mongoc_uri_set_option_as_utf8(uri.get(), MONGOC_URI_TLSCERTIFICATEKEYFILE, tls.cert_file.c_str());
  if (!tls.key_password.empty()) {
    mongoc_uri_set_option_as_utf8(uri.get(), MONGOC_URI_TLSCERTIFICATEKEYFILEPASSWORD, std::string(tls.key_password.reveal()).c_str());
  }
  if (!mongoc_uri_has_option(uri.get(), MONGOC_URI_SOCKETTIMEOUTMS)) {
    mongoc_uri_set_option_as_int32(uri.get(), MONGOC_URI_SOCKETTIMEOUTMS, static_cast<std::int32_t>(settings.timeout.count()));
  }
  return uri;
}

Client::Client(const Settings& settings, const Context& context) : context_(context), database_(settings.database) {
  const Uri uri = make_uri(settings);
  if (!settings.tls.key_file.empty()) {
    identity_.reset(join_identity(settings.tls));
    const std::string path = fmt::format("/proc/self/fd/{}", ::fileno(identity_.get()));
    mongoc_uri_set_option_as_utf8(uri.get(), MONGOC_URI_TLSCERTIFICATEKEYFILE, path.c_str());
  }
  client_.reset(mongoc_client_new_from_uri_with_error(uri.get(), &error_));
  if (!client_) throw_error();
  mongoc_client_set_error_api(client_.get(), MONGOC_ERROR_API_VERSION_2);
}

// Without the reset, the driver sends endSessions and waits for `timeout` on a stalled connection. The server expires the session itself.
Client::~Client() {
  if (running_.valid()) running_.wait();
  mongoc_client_reset(client_.get());
}

bool Client::run(std::function<bool()> request) {
  context_.throw_if_cancelled();
  is_usable_ = false;
  running_ = std::async(std::launch::async, std::move(request));
  while (running_.wait_for(kCancelCheck) != std::future_status::ready) context_.throw_if_cancelled();
  is_usable_ = true;
  return running_.get();
}

void Client::keep_reply(bson_t& reply) {
  reply_ = Document(bson_copy(&reply));
  bson_destroy(&reply);
}

void Client::throw_error() {
  is_usable_ = false;
  if (error_.domain == MONGOC_ERROR_SERVER || error_.domain == MONGOC_ERROR_WRITE_CONCERN) {
    throw ConnectorError("mongodb.server", fmt::format("{} (error {})", std::string(error_.message), error_.code));
  }
  throw ConnectorError("mongodb.connection", error_.message, {.hint = "Check the address, the TLS files, the credentials and authSource."});
}

Document Client::try_command(Document request, const char* database) {
  request_ = std::move(request);
  const bool succeeded = run([this, name = database == nullptr ? database_ : std::string(database)] {
    bson_t reply;
    const bool ok = mongoc_client_command_simple(client_.get(), name.c_str(), request_.get(), nullptr, &reply, &error_);
    keep_reply(reply);
    return ok;
  });
  if (!succeeded && (error_.domain != MONGOC_ERROR_SERVER || reply_.integer("code").value_or(0) == 0)) throw_error();
  return std::move(reply_);
}

Document Client::command(Document request) {
  Document reply = try_command(std::move(request));
  if (reply.integer("code").value_or(0) != 0) throw_error();
  return reply;
}

std::optional<Document> Client::find_one(const std::string& collection, const Document& filter) {
  Document request = single("find", collection);
  request.add("filter", filter);
  bson_append_int32(request.get(), "limit", -1, 1);
  bson_append_bool(request.get(), "singleBatch", -1, true);
  return command(std::move(request)).child("cursor.firstBatch.0");
}

// A standalone server is asked each time, because it may have become a replica set.
bool Client::is_standalone() {
  if (replicated_) return false;
  const Document role = command(Document(BCON_NEW("isMaster", BCON_INT32(1))));
  replicated_ = !role.text("setName").empty() || role.text("msg") == "isdbgrid";
  return !replicated_;
}

BulkHandle Client::new_bulk(const std::string& collection) {
  const WriteConcern concern(mongoc_write_concern_copy(mongoc_client_get_write_concern(client_.get())));
  // A standalone MongoDB 8.0 acknowledges w=majority before the journal is flushed, even with journal=true.
  if (mongoc_write_concern_get_wmajority(concern.get()) && is_standalone()) mongoc_write_concern_set_w(concern.get(), 1);
  const std::unique_ptr<mongoc_collection_t, Destroy<mongoc_collection_destroy>> handle(
      mongoc_client_get_collection(client_.get(), database_.c_str(), collection.c_str()));
  mongoc_collection_set_write_concern(handle.get(), concern.get());
  return {mongoc_collection_create_bulk_operation_with_opts(handle.get(), nullptr), mongoc_bulk_operation_destroy};
}

std::int64_t Client::updated_documents() const {
  return reply_.integer("nMatched").value_or(0) + reply_.integer("nUpserted").value_or(0);
}

std::optional<Rejection> Client::execute(const BulkHandle& bulk) {
  const bool succeeded = run([this, bulk] {
    bson_t reply;
    const bool ok = mongoc_bulk_operation_execute(bulk.get(), &reply, &error_) != 0;
    keep_reply(reply);
    return ok;
  });
  if (succeeded) return std::nullopt;
  if (const auto unmet = reply_.child("writeConcernErrors.0")) {
    throw ConnectorError("mongodb.server", "the write concern was not met: " + unmet->text("errmsg"));
  }
  if (error_.domain == MONGOC_ERROR_SERVER && error_.code == kUnauthorized) {
    return Rejection{.text = fmt::format("{} (error {})", std::string(error_.message), error_.code), .blames_collection = true};
  }
  const std::int64_t code = reply_.integer("writeErrors.0.code").value_or(0);
  if (!is_document_error(code)) throw_error();
  return Rejection{.index = static_cast<std::size_t>(reply_.integer("writeErrors.0.index").value()),
                   .duplicate_key = code == kDuplicateKey,
                   .text = fmt::format("{} (error {})", reply_.text("writeErrors.0.errmsg"), code)};
}

}  // namespace sluice::mongodb_sink
