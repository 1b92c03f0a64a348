// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/writers/output_file.hpp"

#include <fcntl.h>
#include <fmt/format.h>
#include <unistd.h>

#include <cerrno>
#include <system_error>
#include <utility>

#include <sluice/outcome.hpp>

namespace sluice::writers {

void throw_export_error(std::string_view action, const std::string& path) {
  const std::string reason = std::generic_category().message(errno);
  throw FatalError("file.export", fmt::format("cannot {} {}: {}", action, path, reason));
}

OutputFile::OutputFile(std::string path)
    : path_(std::move(path)), file_(::open(path_.c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0666)) {
  if (!file_) throw_export_error("open", path_);
}

void OutputFile::write(std::string_view bytes) {
  while (!bytes.empty()) {
    const ssize_t size = ::write(file_.get(), bytes.data(), bytes.size());
    if (size < 0 && errno != EINTR) throw_export_error("write", path_);
    if (size > 0) bytes.remove_prefix(static_cast<std::size_t>(size));
  }
}

}  // namespace sluice::writers
