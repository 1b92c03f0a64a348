// SPDX-License-Identifier: Apache-2.0
#include "runtime/plugin/inspection/python_file.hpp"

#include <unistd.h>

#include <cerrno>
#include <cstdlib>
#include <sstream>
#include <string>
#include <system_error>
#include <vector>

#include <fmt/format.h>

#include "runtime/base/files.hpp"
#include "runtime/plugin/inspection/plugin_file.hpp"
#include "runtime/plugin/plugin.hpp"

namespace sluice::plugin {

namespace {

// The version of docs/internals/plugin-process-protocol.md. The Python SDK refuses any other.
constexpr const char* kPythonProtocolVersion = "1";
constexpr int kResponseFd = 3;

bool is_executable_file(const std::filesystem::path& file) {
  std::error_code ignored;
  return std::filesystem::is_regular_file(file, ignored) && ::access(file.c_str(), X_OK) == 0;
}

Result<std::filesystem::path> usable_interpreter(const std::filesystem::path& interpreter, const std::filesystem::path& file) {
  if (is_executable_file(interpreter)) return interpreter;
  return fail(Errc::kNoInterpreter,
              fmt::format("{} needs the interpreter {}, which is missing or not executable", file.string(), interpreter.string()));
}

}  // namespace

bool is_python_file(const std::filesystem::path& file) {
  return file.extension() == kPythonSuffix;
}

Result<std::filesystem::path> interpreter_of(const std::filesystem::path& file, const std::filesystem::path& configured) {
  std::error_code error;
  const std::filesystem::path target = std::filesystem::canonical(file, error);
  const std::filesystem::path venv = (error ? file : target).parent_path() / ".venv";
  if (std::filesystem::exists(venv / "pyvenv.cfg", error)) {
    SLUICE_CHECK(stamp_of(venv / "pyvenv.cfg"));
    return usable_interpreter(venv / "bin" / "python", file);
  }
  if (!configured.empty()) return usable_interpreter(configured, file);
  const char* const path = std::getenv("PATH");  // NOLINT(concurrency-mt-unsafe): nothing sets variables after start-up
  std::istringstream folders(path == nullptr ? "/usr/local/bin:/usr/bin:/bin" : path);
  for (std::string folder; std::getline(folders, folder, ':');) {
    std::filesystem::path candidate = std::filesystem::path(folder) / "python3";
    if (candidate.is_absolute() && is_executable_file(candidate)) return candidate;
  }
  return fail(Errc::kNoInterpreter, fmt::format("{} needs Python, but PATH has no python3", file.string()));
}

Error exec_python(const char* interpreter, std::span<char*> arguments) {
  auto self = files::own_program();
  if (!self) return std::move(self).error();
  // The host is in PREFIX/bin, like the daemon.
  const std::string launcher = (self->parent_path().parent_path() / "share/sluice/python/launcher.py").string();
  // A .pth file or a wrapper script can print before the launcher runs, so a response does not use the standard output.
  if (std::string_view(arguments.front()) != "--serve" &&
      (::dup2(STDOUT_FILENO, kResponseFd) < 0 || ::dup2(STDERR_FILENO, STDOUT_FILENO) < 0))
    return errno_error(errno, "redirecting the output of the interpreter");
  // -B keeps byte code out of the installation and the plugin's directory. -u lets a print reach the log at once.
  std::vector<const char*> words{interpreter, "-B", "-u", launcher.c_str(), kPythonProtocolVersion};
  words.insert(words.end(), arguments.begin(), arguments.end());
  words.push_back(nullptr);
  ::execv(interpreter, const_cast<char* const*>(words.data()));
  return errno_error(errno, fmt::format("starting the interpreter {}", interpreter));
}

}  // namespace sluice::plugin
