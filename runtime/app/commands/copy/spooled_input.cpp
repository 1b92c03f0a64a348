// SPDX-License-Identifier: Apache-2.0
#include "runtime/app/commands/copy/spooled_input.hpp"

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <fstream>
#include <iterator>
#include <memory>

#include <unistd.h>

#include <fmt/format.h>

#include <sluice/http_download.hpp>
#include <sluice/utf8.hpp>

#include "runtime/app/commands/copy/endpoints.hpp"
#include "runtime/app/commands/copy/input_files.hpp"
#include "runtime/app/commands/copy/progress.hpp"
#include "runtime/base/printable.hpp"
#include "runtime/base/url_secrets.hpp"

namespace sluice::app {
namespace fs = std::filesystem;
namespace {

constexpr std::size_t kSpooledNameBytesMax = 200;

struct SpoolCloser {
  void operator()(std::FILE* file) const { std::fclose(file); }
};
using SpoolFile = std::unique_ptr<std::FILE, SpoolCloser>;

bool is_web_address(std::string_view text) {
  return text.starts_with("http://") || text.starts_with("https://");
}

// Returns the cause of a failure, or "".
std::string receive_input(const std::string& source, const HttpBodyReceiver& receive) {
  if (is_web_address(source)) {
    const char* const ca_file = std::getenv("SSL_CERT_FILE");
    return http_download(source, ca_file == nullptr ? "" : ca_file, receive);
  }
  const SpoolFile pipe(source == "-" ? nullptr : std::fopen(source.c_str(), "re"));
  std::FILE* const input = source == "-" ? stdin : pipe.get();
  std::string part(64U << 10, '\0');
  while (input != nullptr && std::ferror(input) == 0) {
    if (std::feof(input) != 0 || !receive({part.data(), std::fread(part.data(), 1, part.size(), input)}, 0)) return "";
  }
  return std::generic_category().message(errno);
}

Result<void> write_spool(const Console& console, const CopyJob& job, const fs::path& path) {
  const SpoolFile file(std::fopen(path.c_str(), "we"));
  if (!file) return fail(errno_error(errno, "cannot create " + path.string()));
  ProgressLine line(console);
  std::uint64_t written = 0;
  int write_error = 0;
  const std::string cause = receive_input(job.options.source, [&](std::string_view part, std::uint64_t total) {
    if (std::fwrite(part.data(), 1, part.size(), file.get()) != part.size()) write_error = errno;
    written += part.size();
    line.show_bytes("Received", written, total);
    return write_error == 0;
  });
  if (write_error == 0 && std::fflush(file.get()) != 0) write_error = errno;
  if (write_error != 0) {
    return fail(errno_error(write_error, "cannot store the input in " + path.parent_path().string())
                    .with("hint", "Set XDG_STATE_HOME to a directory with space for the whole input."));
  }
  if (!cause.empty()) return fail(copy_failure("source", "", fmt::format("cannot read {}: {}", job.source.shown, cause), ""));
  return {};
}

bool has_same_bytes(const fs::path& first, const fs::path& second) {
  std::ifstream one(first, std::ios::binary);
  std::ifstream other(second, std::ios::binary);
  using Reader = std::istreambuf_iterator<char>;
  return one && other && std::equal(Reader(one), Reader(), Reader(other), Reader());
}

}  // namespace

std::optional<CopyAddress> parse_spooled_address(const std::string& text) {
  std::error_code ignored;
  if (text == "-" || fs::is_fifo(text, ignored))
    return CopyAddress{.shown = text == "-" ? "standard input" : text, .path = "/dev/stdin", .identity = text, .is_spooled = true};
  // The job's configuration cannot hold such a name.
  if (!is_utf8(text) && fs::is_regular_file(text, ignored)) {
    std::string name;
    for (const unsigned char c : fs::path(text).filename().string())
      name += c < 0x80U ? std::string(1, static_cast<char>(c)) : fmt::format("_{:02x}", c);
    return CopyAddress{.shown = printable(text), .path = "/" + name, .identity = fs::absolute(text, ignored), .is_spooled = true};
  }
  if (!is_web_address(text)) return std::nullopt;
  // A query can hold a signature.
  const std::string masked = mask_urls(text);
  const std::string location = masked.substr(0, masked.find_first_of("?#"));
  std::string name = fs::path(percent_decoded(location)).filename();
  const bool has_path = std::ranges::count(location, '/') > 2;
  if (!has_path || name.empty() || name.starts_with('.') || name.contains('\0') || !is_utf8(name) || name.size() > kSpooledNameBytesMax)
    name = "download";
  return CopyAddress{.shown = location, .path = "/" + name, .identity = text, .is_spooled = true};
}

Result<void> spool_input(const Console& console, const WorkDirectory& work, CopyJob& job) {
  const fs::path partial = work.path() / "spooled-input.part";
  const fs::path file = work.path() / "spooled-input" / fs::path(job.source.path).filename();
  Result<void> written = write_spool(console, job, partial);
  std::error_code error;
  if (!written || has_same_bytes(partial, file)) {
    fs::remove(partial, error);
  } else {
    fs::create_directory(file.parent_path(), error);
    fs::rename(partial, file, error);
    if (error) return fail(errno_error(error.value(), "cannot create " + file.string()));
  }
  job.source.path = file;
  job.paths.assign(1, file);
  job.request.source.plugin_config["paths"].emplace_array().emplace_back(config_literal(literal_pattern(file.string())));
  return written;
}

}  // namespace sluice::app
