// SPDX-License-Identifier: Apache-2.0
#include <algorithm>

#include "key_template.hpp"
#include "object_store.hpp"
#include "write_access.hpp"

namespace sluice::s3 {
namespace {

class BucketStore final : public ObjectStore {
 public:
  BucketStore(const SinkSettings& settings, Context& context)
      : settings_(settings), client_(settings, context), access_(settings, client_, context) {}

  void open() override {
    client_.check_access(settings_.state_directory());
    access_.check_at_open();
  }
  void check_directory(const std::string& directory) override { access_.check_directory(directory); }
  void wrote_data() override { access_.wrote_data(); }

  std::optional<std::string> get(const std::string& key) override { return client_.get(key); }
  void put(const std::string& key, std::string_view body) override { client_.put(key, body, settings_.state_headers()); }

  bool exists(const std::string& key) override { return client_.exists(key); }
  std::optional<std::uint64_t> size_of(const std::string& key) override {
    const ListPage page = client_.list({.prefix = key, .max_keys = 1});
    return page.objects.empty() || page.objects.front().key != key ? std::nullopt : std::optional(page.objects.front().size);
  }
  Upload create_upload(const std::string& key) override { return client_.create_upload(key, settings_.object_headers()); }
  void complete_upload(const Upload& upload, std::string_view body) override {
    client_.complete_upload(upload, body, settings_.part_size.bytes, /*only_new=*/settings_.names_objects());
  }
  void abort_upload(const Upload& upload) override { client_.abort_upload(upload); }

  std::vector<std::string> list_table(const std::string& directory) override {
    std::vector<std::string> keys;
    ListRequest request{.prefix = directory};
    for (bool has_more = true; has_more; has_more = !request.token.empty()) {
      ListPage page = client_.list(request);
      for (ObjectInfo& object : page.objects) {
        const std::string_view below = std::string_view(object.key).substr(std::min(directory.size(), object.key.size()));
        const auto is_partition = [](std::string_view level) { return level.find('=') != std::string_view::npos; };
        if (std::ranges::all_of(path_levels(below.substr(0, below.rfind('/') + 1)), is_partition)) keys.push_back(std::move(object.key));
      }
      request.token = std::move(page.next_token);
    }
    return keys;
  }
  void remove(const std::string& key) override { client_.remove(key); }

  std::optional<std::string> read(const std::string& key) override {
    const ListPage page = client_.list({.prefix = key, .max_keys = 1});
    if (page.objects.empty() || page.objects.front().key != key) return std::nullopt;
    std::string body;
    while (body.size() < page.objects.front().size) body += client_.read(page.objects.front(), body.size());
    return body;
  }
  void move(const std::string& from, const std::string& to) override {
    if (settings_.staged) {
      client_.copy(from, to, settings_.object_headers());
    } else if (const std::optional<std::string> body = read(from)) {
      complete_upload(create_upload(to), *body);
    }
    remove(from);
  }

 private:
  const SinkSettings& settings_;
  Client client_;
  WriteAccess access_;
};

}  // namespace

std::unique_ptr<ObjectStore> make_bucket_store(const SinkSettings& settings, Context& context) {
  return std::make_unique<BucketStore>(settings, context);
}

}  // namespace sluice::s3
