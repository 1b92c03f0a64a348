// SPDX-License-Identifier: Apache-2.0
#include "runtime/app/commands/offline/scaffold.hpp"

#include <algorithm>
#include <array>
#include <system_error>
#include <utility>

#include <fmt/format.h>

#include "runtime/base/files.hpp"

namespace sluice::app {

namespace fs = std::filesystem;

namespace {

constexpr std::size_t kNameBytesMax = 40;
constexpr int kTemplateDepthMax = 4;

// What the name would collide with as a namespace, a macro, a target or a file beside it.
constexpr auto kReserved = std::to_array<std::string_view>(
    {"alignas",  "alignof",  "all",      "and",      "asm",     "auto",   "back_end", "bitand",    "bitor",     "bool",     "break",
     "case",     "catch",    "char",     "class",    "clean",   "close",  "compl",    "concept",   "connect",   "const",    "continue",
     "cursor",   "decltype", "default",  "delete",   "do",      "double", "else",     "enum",      "explicit",  "export",   "extern",
     "false",    "feed",     "float",    "for",      "friend",  "goto",   "help",     "if",        "index",     "inline",   "install",
     "int",      "kill",     "link",     "linux",    "long",    "main",   "mutable",  "namespace", "new",       "noexcept", "not",
     "nullptr",  "open",     "operator", "or",       "package", "pipe",   "plugin",   "private",   "protected", "public",   "random",
     "read",     "register", "remove",   "requires", "return",  "select", "send",     "settings",  "short",     "show",     "signal",
     "signed",   "sizeof",   "sluice",   "socket",   "stat",    "static", "std",      "struct",    "switch",    "sync",     "system",
     "template", "test",     "testing",  "this",     "throw",   "time",   "true",     "try",       "typedef",   "typeid",   "typename",
     "union",    "unix",     "unsigned", "using",    "virtual", "void",   "volatile", "while",     "write",     "xor"});

// The template's own targets and test files.
constexpr auto kTemplateNames = std::to_array<std::string_view>({"conformance", "readme", "todo", "valid_config"});

// Python's keywords, and the modules that a file of the same name would hide from the interpreter, pip, pytest or the SDK.
constexpr std::string_view kPythonNames =
    " "
    "abc aifc antigravity any argparse array as assert ast async asynchat asyncio asyncore atexit audioop await base64 bdb binascii bisect "
    "builtins bz2 calendar cgi cgitb chunk cmath cmd code codecs codeop collections colorsys compileall concurrent configparser "
    "conftest contextlib contextvars copy copyreg crypt csv ctypes curses dataclasses datetime dbm decimal def del difflib dis "
    "distutils doctest elif email encodings ensurepip errno example except faulthandler fcntl filecmp fileinput finally fnmatch "
    "fractions from ftplib functools gc genericpath getopt getpass gettext glob global graphlib grp gzip hashlib heapq hmac html http "
    "idlelib imaplib imghdr imp import importlib in iniconfig inspect io ipaddress is itertools json keyword lambda lib2to3 linecache "
    "locale logging lzma mailbox mailcap marshal math mimetypes mmap modulefinder msilib msvcrt multiprocessing netrc nis nntplib "
    "nonlocal nt ntpath nturl2path numbers opcode optparse os ossaudiodev packaging pass pathlib pdb pickle pickletools pip pipes "
    "pkgutil platform plistlib pluggy poplib posix posixpath pprint profile pstats pty pwd py py_compile pyclbr pydoc pydoc_data "
    "pyexpat pygments pytest queue quopri raise re readline reprlib resource rlcompleter runpy sched secrets selectors setuptools "
    "shelve shlex shutil site smtpd smtplib sndhdr socketserver spwd sqlite3 sre_compile sre_constants sre_parse ssl statistics string "
    "stringprep subprocess sunau symtable sys sysconfig syslog tabnanny tarfile telnetlib tempfile termios tests textwrap threading "
    "timeit tkinter token tokenize tomllib trace traceback tracemalloc tty turtle turtledemo types typing unicodedata unittest urllib "
    "uu uuid venv warnings wave weakref webbrowser winreg winsound with wsgiref xdrlib xml xmlrpc yield zipapp zipfile zipimport zlib "
    "zoneinfo ";

bool is_lower(char c) {
  return c >= 'a' && c <= 'z';
}

// acme_events → AcmeEvents.
std::string type_name(std::string_view name) {
  std::string out;
  bool at_start = true;
  for (const char c : name) {
    if (c != '_') out.push_back(at_start && is_lower(c) ? static_cast<char>(c - 'a' + 'A') : c);
    at_start = c == '_';
  }
  return out;
}

void replace_all(std::string& text, std::string_view from, std::string_view to) {
  for (std::size_t at = text.find(from); at != std::string::npos; at = text.find(from, at + to.size())) text.replace(at, from.size(), to);
}

Error path_error(std::string what, const fs::path& path, const std::error_code& error) {
  return errno_error(error.value(), std::move(what)).with("path", path.string());
}

// The other language's project, and what running a template in its place leaves behind.
bool is_left_out(std::string_view name, int depth) {
  return name == "__pycache__" || (depth == 0 && (name == "python" || name == ".venv" || name == ".pytest_cache"));
}

Result<void> copy_folder(const fs::path& from, const fs::path& to, const Scaffold& scaffold, int depth) {
  if (depth > kTemplateDepthMax) {
    return fail(Errc::kLimit, fmt::format("the template has folders more than {} deep at {}", kTemplateDepthMax, from.string()));
  }
  std::error_code error;
  if (!fs::create_directory(to, error)) return fail(path_error("cannot create the directory", to, error));
  fs::directory_iterator entries(from, error);
  for (; !error && entries != fs::directory_iterator(); entries.increment(error)) {
    if (is_left_out(entries->path().filename().string(), depth)) continue;
    const fs::path target = to / renamed(entries->path().filename().string(), scaffold);
    std::error_code unknown;
    if (entries->is_directory(unknown)) {
      SLUICE_CHECK(copy_folder(entries->path(), target, scaffold, depth + 1));
      continue;
    }
    SLUICE_TRY(std::string text, files::read(entries->path()));
    // The example job has a token, so it gets the mode of the jobs that `init` writes.
    SLUICE_CHECK(files::write_atomically(target, renamed(std::move(text), scaffold), target.filename() == "demo.toml" ? 0640 : 0644));
  }
  if (error) return fail(path_error("cannot read the template's folder", from, error));
  return {};
}

Result<void> copy_python_project(const fs::path& to, const Scaffold& scaffold) {
  SLUICE_CHECK(copy_folder(scaffold.from / "python", to, scaffold, 0));
  SLUICE_TRY(const std::string licence, files::read(scaffold.from / "LICENSE"));
  return files::write_atomically(to / "LICENSE", licence);
}

}  // namespace

Result<void> judge_connector_name(std::string_view name) {
  const auto refuse = [&](std::string_view why) {
    return fail(Errc::kInvalidArgument, fmt::format("'{}' cannot be the name of a connector: {}", name, why));
  };
  if (name.empty() || name.size() > kNameBytesMax) return refuse(fmt::format("it must have 1 to {} characters", kNameBytesMax));
  const bool has_good_characters =
      std::all_of(name.begin(), name.end(), [](char c) { return is_lower(c) || (c >= '0' && c <= '9') || c == '_'; });
  if (!is_lower(name.front()) || name.back() == '_' || name.find("__") != std::string_view::npos || !has_good_characters) {
    return refuse("use lower-case words of letters and digits with single underscores between them, such as acme_events");
  }
  if (std::find(kReserved.begin(), kReserved.end(), name) != kReserved.end() ||
      std::find(kTemplateNames.begin(), kTemplateNames.end(), name) != kTemplateNames.end()) {
    return refuse(fmt::format("it is reserved by C++, CMake or the template; try {}_io", name));
  }
  return {};
}

std::string renamed(std::string text, const Scaffold& scaffold) {
  const std::string old_name = scaffold.from.filename().string();
  replace_all(text, old_name, scaffold.name);
  replace_all(text, type_name(old_name), type_name(scaffold.name));
  return text;
}

Result<fs::path> write_scaffold(const Scaffold& scaffold) {
  SLUICE_CHECK(judge_connector_name(scaffold.name));
  if (scaffold.python && kPythonNames.contains(fmt::format(" {} ", scaffold.name))) {
    return fail(Errc::kInvalidArgument,
                fmt::format("'{0}' cannot be the name of a connector: it is a Python keyword or module; try {0}_io", scaffold.name));
  }
  std::error_code error;
  if (!fs::is_directory(scaffold.from, error)) {
    return fail(Errc::kNotFound, fmt::format("there is no template at {}; install the SDK beside this program: the package sluice-sdk, or "
                                             "from a build cmake --install BUILD --component sdk --prefix PREFIX",
                                             scaffold.from.string()));
  }
  if (!fs::is_directory(scaffold.into, error)) {
    return fail(Errc::kNotFound,
                fmt::format("{} is not a directory; create it first, or choose another with --dir", scaffold.into.string()));
  }
  fs::path folder = scaffold.into / scaffold.name;
  fs::path half = folder;
  half += ".partial";
  for (const fs::path& path : {folder, half}) {
    if (fs::symlink_status(path, error).type() != fs::file_type::not_found) {
      return fail(Errc::kInvalidArgument,
                  fmt::format("{} already exists; remove it, or choose another name or another --dir", path.string()));
    }
  }
  auto copied = scaffold.python ? copy_python_project(half, scaffold) : copy_folder(scaffold.from, half, scaffold, 0);
  if (copied) {
    fs::rename(half, folder, error);
    if (error) copied = fail(path_error("cannot move the new folder into place", folder, error));
  }
  if (!copied) {
    fs::remove_all(half, error);
    return fail(std::move(copied).error());
  }
  return folder;
}

}  // namespace sluice::app
