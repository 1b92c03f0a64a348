// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/s3/client.hpp"

#include <fmt/format.h>
#include <openssl/evp.h>

#include <algorithm>
#include <array>

#include <sluice/base64.hpp>

namespace sluice::s3 {
namespace {

constexpr Size kRangeSize = 4 * kMiB;

HttpOptions client_options(const ClientSettings& settings) {
  HttpOptions options = settings.http_options();
  options.max_body = 2 * kRangeSize;  // also fits a page of the longest keys
  return options;
}

// "." and ".." are ordinary text in a key, but libcurl would resolve them.
std::string escape_dot_segments(std::string path) {
  path += '/';
  for (const char* segment : {"/./", "/../"}) {
    for (std::size_t at = path.find(segment); at != std::string::npos; at = path.find(segment, at)) path.replace(at + 1, 1, "%2E");
  }
  path.pop_back();
  return path;
}

// The digest is not used for security, so a FIPS system may compute it too.
std::string content_md5(std::string_view body) {
  std::array<unsigned char, 16> digest{};
  if (EVP_Q_digest(nullptr, "MD5", "-fips", body.data(), body.size(), digest.data(), nullptr) == 0) return "";
  return base64_encode(std::string(digest.begin(), digest.end()));
}

// The bucket's region according to a response that refuses a request, or "". It becomes part of a host name, so it has no dots.
std::string expected_region(const HttpResult& result) {
  if (result.end != HttpEnd::kAnswered || (result.status / 100 != 3 && result.status != 400)) return "";
  constexpr std::string_view kElement = "<Region>";
  std::string region = result.header("x-amz-bucket-region");
  if (const std::size_t at = result.body.find(kElement); region.empty() && at != std::string::npos)
    region = result.body.substr(at, result.body.find('<', at + 1) - at).substr(kElement.size());
  return region.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789-") == std::string::npos ? region : "";
}

}  // namespace

Client::Client(const ClientSettings& settings, Context& context)
    : settings_(settings.resolved()),
      context_(context),
      address_(settings_.address()),
      credentials_(settings_.aws, settings.http_options(), context.stop(), {}, aws::TlsFiles::kForOtherServer),
      http_(client_options(settings), context.stop()) {}

aws::Credentials Client::credentials() {
  try {
    return credentials_.get();
  } catch (const aws::CredentialError& error) {
    throw ConnectorError("s3.no_credentials", error.what(), {.hint = error.outcome().hint});
  }
}

const HttpResult& Client::perform(std::string_view method, const std::string& key, const Fields& query, Fields headers,
                                  std::string_view body) {
  headers["host"] = address_.host;
  if (method == "PUT") {
    if (std::string digest = content_md5(body); !digest.empty()) headers["content-md5"] = std::move(digest);
  }
  aws::Request request{method, address_.path + aws::encode_path(key), query, std::move(headers), body};
  const aws::Credentials signer = credentials();
  // The server checks the signature against real time, whatever clock the host provides.
  aws::sign(request, signer, {.service = "s3", .region = settings_.aws.region, .now = std::time(nullptr)});
  std::vector<HttpHeader> views;
  views.reserve(request.headers.size());
  for (const auto& [name, value] : request.headers) views.push_back({name, value});
  const std::string url =
      address_.scheme + address_.host + escape_dot_segments(request.path) + (query.empty() ? "" : "?") + aws::encode_query(query);
  const HttpResult& result =
      http_.perform({.method = method, .url = url, .headers = views, .body = body, .deadline_ns = context_.deadline_ns()});
  context_.throw_if_cancelled();
  return result;
}

const HttpResult& Client::send(std::string_view method, const std::string& key, const Fields& query, Fields headers,
                               std::string_view body) {
  const HttpResult* response = &perform(method, key, query, headers, body);
  if (std::string region = expected_region(*response); !region.empty() && region != settings_.aws.region) {
    settings_.aws.region = std::move(region);
    address_ = settings_.address();
    response = &perform(method, key, query, std::move(headers), body);
  }
  const HttpResult& result = *response;
  const std::string operation = fmt::format("{} s3://{}/{}", method, settings_.bucket, key);
  if (const auto failure = http_outcome(result, true)) {
    for (const char* code : {"<Code>ExpiredToken", "<Code>InvalidToken", "<Code>InvalidAccessKeyId", "<Code>TokenRefreshRequired"}) {
      if (result.body.find(code) != std::string::npos) credentials_.invalidate();
    }
    if (result.end == HttpEnd::kAnswered) throw_error_response(operation, result.body, result.status, result.retry_after);
    throw ConnectorError(failure->code, operation + ": " + failure->text, {.hint = failure->hint});
  }
  if (result.body_cut) throw S3Error("", operation + " returned an unexpectedly large response");
  return result;
}

void Client::check_access(const std::string& prefix) {
  (void)list({.prefix = prefix, .max_keys = 1});
}

ListPage Client::list(const ListRequest& request) {
  Fields query{{"list-type", "2"}, {"encoding-type", "url"}, {"prefix", request.prefix}, {"max-keys", std::to_string(request.max_keys)}};
  if (!request.token.empty()) {
    query["continuation-token"] = request.token;
  } else if (!request.start_after.empty()) {
    query["start-after"] = request.start_after;
  }
  const HttpResult& response = send("GET", "", query);
  ListPage page = parse_listing(response.body);
  page.server_time_us = parse_http_date(response.header("Date"));
  return page;
}

bool Client::exists(const std::string& key) {
  // Unlike HEAD, a listing needs no permission to read the data, and tells a missing bucket from a missing key.
  const ListPage page = list({.prefix = key, .max_keys = 1});
  return !page.objects.empty() && page.objects.front().key == key;
}

std::optional<std::string> Client::get(const std::string& key) {
  try {
    return send("GET", key).body;
  } catch (const S3Error& error) {
    if (!error.is("NoSuchKey")) throw;
    return std::nullopt;
  }
}

std::string Client::read(const ObjectInfo& object, std::uint64_t offset, std::uint64_t limit) {
  const std::uint64_t size = std::min({kRangeSize.bytes, object.size - offset, limit});
  std::string body =
      send("GET", object.key, {}, {{"if-match", object.etag}, {"range", fmt::format("bytes={}-{}", offset, offset + size - 1)}}).body;
  if (body.size() != size)
    throw S3Error("", fmt::format("S3 returned {} bytes of {} for a range of {} bytes", body.size(), object.key, size));
  return body;
}

void Client::put(const std::string& key, std::string_view body, Fields headers) {
  send("PUT", key, {}, std::move(headers), body);
}

// The server can report a failure after the status 200.
void Client::copy(const std::string& from, const std::string& to, Fields headers) {
  headers["x-amz-copy-source"] = aws::encode_path(fmt::format("/{}/{}", settings_.bucket, from));
  const HttpResult& result = send("PUT", to, {}, std::move(headers));
  if (result.body.find("<CopyObjectResult") == std::string::npos)
    throw_error_response("CopyObject", result.body, result.status, result.retry_after);
}

void Client::remove(const std::string& key) {
  send("DELETE", key);
}

Upload Client::create_upload(const std::string& key, Fields headers) {
  return {key, parse_upload_id(send("POST", key, {{"uploads", ""}}, std::move(headers)).body)};
}

void Client::complete_upload(const Upload& upload, std::string_view body, std::size_t part_bytes, bool only_new) {
  std::vector<std::string> etags;
  // An empty object needs one part too.
  for (std::size_t at = 0; at < body.size() || at == 0; at += part_bytes)
    etags.push_back(upload_part(upload, etags.size() + 1, body.substr(at, part_bytes)));
  join_parts(upload, etags, only_new);
}

std::string Client::upload_part(const Upload& upload, std::size_t number, std::string_view bytes) {
  return send("PUT", upload.key, {{"partNumber", std::to_string(number)}, {"uploadId", upload.id}}, {}, bytes).header("ETag");
}

void Client::join_parts(const Upload& upload, const std::vector<std::string>& etags, bool only_new) {
  const std::string request = completion_request(etags);
  const auto complete = [&](Fields headers) {
    headers["content-type"] = "application/xml";
    check_completion(send("POST", upload.key, {{"uploadId", upload.id}}, std::move(headers), request).body);
  };
  if (!only_new) return complete({});
  try {
    complete({{"if-none-match", "*"}});
  } catch (const S3Error& error) {
    if (!error.is("NotImplemented")) throw;
    complete({});
  }
}

void Client::abort_upload(const Upload& upload) {
  try {
    send("DELETE", upload.key, {{"uploadId", upload.id}});
  } catch (const S3Error& error) {
    if (!error.is("NoSuchUpload")) throw;
  }
}

}  // namespace sluice::s3
