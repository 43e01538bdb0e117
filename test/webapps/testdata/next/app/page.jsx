import { redirect } from "next/navigation";
import Hydrated from "./hydrated";

async function greet(form) {
  "use server";
  redirect(`/done?name=${encodeURIComponent(form.get("name"))}`);
}

export default function Page() {
  return (
    <form action={greet}>
      <h1>First version</h1>
      <label>
        Name <input name="name" />
      </label>
      <button>Send</button>
      <Hydrated />
    </form>
  );
}
