<!-- Tells the operator of a server without accounts how to create the first one. -->
<script lang="ts"></script>

<aside class="note wait stack" aria-label="First account">
  <p>
    <b>This server has no accounts,</b> so everybody who reaches it can do everything. To create the first account, run this
    on the server, and then reload the page:
  </p>
  <p><code>sudo gavel admin init --data DIRECTORY</code></p>
  <p>
    The server's log has this command with its data directory. For the installed service, that is
    <code>/var/lib/gavel</code>.
  </p>
</aside>
