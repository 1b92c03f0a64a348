// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <sluice/context.hpp>

#include "connectors/lib/aws/credential_provider.hpp"
#include "connectors/lib/aws/signature.hpp"
#include "connectors/lib/s3/client_settings.hpp"
#include "connectors/lib/s3/responses.hpp"

namespace sluice::s3 {

using aws::Fields;

struct ListRequest {
  std::string prefix{};
  std::string start_after{};
  std::string token{};
  std::uint32_t max_keys = 1000;
};

struct Upload {
  std::string key{};
  std::string id{};
};

// Operations on one bucket. Each makes one attempt and throws an OutcomeError of connector scope if it fails. Not thread-safe.
class Client {
 public:
  // `context` must outlive the client.
  Client(const ClientSettings& settings, Context& context);

  // Checks that the prefix can be listed, with the retries of the `connect` settings.
  void check_access(const std::string& prefix);
  [[nodiscard]] ListPage list(const ListRequest& request);
  [[nodiscard]] bool exists(const std::string& key);
  // For small objects. Returns nothing if the key does not exist.
  [[nodiscard]] std::optional<std::string> get(const std::string& key);
  // Returns up to 4 MiB and `limit` bytes from `offset`, which is below the size.
  // Fails with PreconditionFailed if the object was replaced.
  [[nodiscard]] std::string read(const ObjectInfo& object, std::uint64_t offset, std::uint64_t limit = UINT64_MAX);
  void put(const std::string& key, std::string_view body, Fields headers = {});
  // Copies an object of at most 5 GiB within the bucket.
  void copy(const std::string& from, const std::string& to, Fields headers);
  // Has no effect if the key does not exist.
  void remove(const std::string& key);

  [[nodiscard]] Upload create_upload(const std::string& key, Fields headers);
  // Sends the body in parts and makes the object visible. With `only_new`, a server that has conditional writes replaces no object.
  void complete_upload(const Upload& upload, std::string_view body, std::size_t part_bytes, bool only_new = false);
  // The two steps of complete_upload(). Parts count from 1. The first returns the part's ETag.
  [[nodiscard]] std::string upload_part(const Upload& upload, std::size_t number, std::string_view bytes);
  void join_parts(const Upload& upload, const std::vector<std::string>& etags, bool only_new);
  // Has no effect on an upload that is already completed or aborted.
  void abort_upload(const Upload& upload);

 private:
  [[nodiscard]] aws::Credentials credentials();
  // The response is valid until the next request.
  const HttpResult& send(std::string_view method, const std::string& key, const Fields& query = {}, Fields headers = {},
                         std::string_view body = {});
  // Signs and sends one request, and does not check the response.
  const HttpResult& perform(std::string_view method, const std::string& key, const Fields& query, Fields headers, std::string_view body);

  ClientSettings settings_;  // the region follows the bucket
  Context& context_;
  BucketAddress address_;
  aws::CredentialProvider credentials_;
  HttpClient http_;
};

}  // namespace sluice::s3
